# The same files twice: holdfast-web serves the first folder, Cockpit finds the second.
foreach folder : ['holdfast/console', 'cockpit/holdfast']
  install_subdir('.', install_dir: get_option('datadir') / folder, strip_directory: true,
    exclude_files: ['README.md', 'meson.build'])
endforeach
