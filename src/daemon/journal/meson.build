journal_sources = files(
  'asked.c',
  'ballast.c',
  'history.c',
  'journal.c',
  'store.c',
  'writer.c',
)
journal_lib = static_library('holdfast-journal', journal_sources, include_directories: includes,
  implicit_include_directories: false, dependencies: [base, measure, sqlite, uv])
journal = declare_dependency(link_with: journal_lib, dependencies: [base, measure, sqlite, uv])
