cli_sources = files(
  'answer.c',
  'control_client.c',
  'host_name.c',
  'options.c',
  'progress.c',
  'read_file.c',
  'result.c',
  'spec_text.c',
  'status_poll.c',
  'time_parse.c',
  'verb_table.c',
)
python_build = find_program('/usr/bin/python3', 'python3')
cli_examples = custom_target('examples', input: '../../pages/examples.py', output: 'examples.c',
  depfile: 'examples.d', command: [python_build, '@INPUT@', '@OUTPUT@', '@DEPFILE@'])
cli_sources += cli_examples
subdir('output')
subdir('show')
subdir('plan')
subdir('validate')
subdir('setup')
subdir('force')
subdir('endpoint')
subdir('diagnose')
subdir('drill')
subdir('api')
subdir('patch')
subdir('operation')
subdir('backup')
subdir('verbs')

cli_dependencies = [core, config, plan, group_conf, join_common, replay, words, validate, importer, driver, roles, pq,
  mariadb, web_address]
cli_dependencies += control # for what a request may have
cli_dependencies += [journal, forced_note] # force-quorum works on this node's own files
cli_dependencies += patch_files
cli_dependencies += [pooler, poolers]
cli_dependencies += ship
cli_lib = static_library('holdfast-cli', cli_sources, include_directories: includes,
  implicit_include_directories: false, dependencies: cli_dependencies)
cli = declare_dependency(link_with: cli_lib, dependencies: [cli_dependencies, blkid])

# All of it, and what needs few libraries and so begins at once: its elsewhere.c stands in for the other verbs.
holdfast_all = executable('holdfast-all', 'main.c', include_directories: includes,
  implicit_include_directories: false, dependencies: cli,
  install: true, install_dir: get_option('prefix') / 'libexec' / 'holdfast')
holdfast_sources = files(
  'elsewhere.c',
  'main.c',
)
holdfast = executable('holdfast', holdfast_sources, include_directories: includes,
  implicit_include_directories: false, dependencies: cli,
  link_depends: holdfast_all, install: true)
