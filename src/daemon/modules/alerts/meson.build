module_sources += files(
  'alerts.c',
  'book.c',
  'commands.c',
  'delivery.c',
  'destinations.c',
  'letter.c',
  'refuse.c',
  'resend.c',
  'rule.c',
  'signs.c',
  'voice.c',
  'voice_word.c',
)
