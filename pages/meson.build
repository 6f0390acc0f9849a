# What people read and shells complete, made from the tables of the program.

tables_program = executable('holdfast-tables', 'tables.c', include_directories: includes,
  dependencies: [cli, config, jansson])
tables = custom_target('tables', output: 'tables.json', capture: true,
  command: tables_program)

verbs = []
foreach line : run_command('cat', files('../src/cli/verbs.def'), check: true).stdout().split('\n')
  if line.startswith('VERB(')
    verbs += line.split('"')[1]
  endif
endforeach
pages = ['holdfast.1']
folders = ['man1']
prose = files('prose/holdfast.txt', 'prose/holdfastd.txt', 'prose/holdfast-web.txt', 'prose/cluster.yaml.txt')
foreach verb : verbs
  pages += 'holdfast-@0@.1'.format(verb)
  folders += 'man1'
  prose += files('prose' / verb + '.txt')
endforeach
pages += ['holdfastd.8', 'holdfast-web.8', 'cluster.yaml.5']
folders += ['man8', 'man8', 'man5']
pages += 'holdfast-guard.8'
folders += 'man8'
prose += files('prose/holdfast-guard.txt')
man_folders = []
foreach folder : folders
  man_folders += get_option('mandir') / folder
endforeach

man_pages = custom_target('man', output: pages, install: true, install_dir: man_folders,
  build_by_default: true, depend_files: prose,
  input: ['man.py', tables],
  command: [python_build, '@INPUT0@', '@INPUT1@', meson.current_source_dir() / 'prose',
    '@OUTDIR@', pages])

# Shells look for a file of this name, when the command is typed for the first time. bash-completion takes
# NAME.bash as well as NAME.
zsh_folder = get_option('zsh_completions')
if zsh_folder == ''
  zsh_folder = get_option('datadir') / 'zsh/site-functions'
endif
completions = {
  'bash': ['holdfast.bash', get_option('datadir') / 'bash-completion/completions'],
  'zsh': ['_holdfast', zsh_folder],
  'fish': ['holdfast.fish', get_option('datadir') / 'fish/vendor_completions.d'],
}
completion_files = []
foreach shell, place : completions
  completion_files += custom_target('completion-' + shell, output: place[0], install: true,
    install_dir: place[1], input: ['completion.py', tables],
    command: [python_build, '@INPUT0@', '@INPUT1@', shell, '@OUTPUT@'])
endforeach
