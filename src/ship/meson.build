ship_lib_sources = files(
  'align.c',
  'archiver.c',
  'authority.c',
  'backlog.c',
  'base_backup.c',
  'clock.c',
  'config_files.c',
  'configuration.c',
  'delegate.c',
  'drill.c',
  'external.c',
  'flush.c',
  'gaps.c',
  'histories.c',
  'lineage.c',
  'login.c',
  'look.c',
  'part.c',
  'range.c',
  'replace_build.c',
  'replace_install.c',
  'replace_job.c',
  'replace_links.c',
  'replace_previous.c',
  'replace_revert.c',
  'replace_rollback.c',
  'replace_stage.c',
  'replace_transfer.c',
  'replace_work.c',
  'restore.c',
  'restore_base.c',
  'restore_progress.c',
  'retention.c',
  'series.c',
  'store.c',
  'take_over.c',
  'tested.c',
  'tidy.c',
  'verify.c',
)
ship_dependencies = [words, driver]
ship_lib = static_library('holdfast-ship', ship_lib_sources, include_directories: includes,
  implicit_include_directories: false, dependencies: ship_dependencies)
ship = declare_dependency(link_with: ship_lib, dependencies: ship_dependencies)

ship_sources = files('main.c')
ship_client = files( # for delegate.c
  '../cli/control_client.c',
  '../cli/result.c',
)
holdfast_ship = executable('holdfast-ship', ship_sources, ship_client, include_directories: includes,
  implicit_include_directories: false, dependencies: [ship, control],
  install: true, install_dir: get_option('prefix') / 'libexec' / 'holdfast')
