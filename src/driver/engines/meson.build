driver_sources += files(
  'kind.c',
  'recheck.c',
)
subdir('server')
subdir('mysqld')

# A kind's folder has the word of its row.
foreach line : run_command('cat', files('../../base/engines.def'), check: true).stdout().split('\n')
  if line.startswith('HF_ENGINE(')
    subdir(line.split(',')[1].strip())
  endif
endforeach
