cli_sources += files(
  'amount.c',
  'json_print.c',
  'page.c',
  'table.c',
  'terminal.c',
  'time_text.c',
  'timeline_svg.c',
)
