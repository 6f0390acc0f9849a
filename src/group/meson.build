group_conf_sources = files(
  'corosync_conf.c',
  'corosync_judge.c',
)
group_sources = files(
  'corosync.c',
  'corosync_cpg.c',
  'corosync_hurry.c',
  'corosync_links.c',
  'corosync_quorum.c',
  'corosync_rank.c',
  'corosync_reload.c',
  'device.c',
  'leftovers.c',
  'links.c',
  'qdevice.c',
  'send_queue.c',
  'talk.c',
)

# The text of corosync.conf, which the command line writes as well.
group_conf_lib = static_library('holdfast-group-conf', group_conf_sources, include_directories: includes,
  implicit_include_directories: false, dependencies: base)
group_conf = declare_dependency(link_with: group_conf_lib, dependencies: base)
group_lib = static_library('holdfast-group', group_sources, include_directories: includes,
  implicit_include_directories: false, dependencies: [base, uv, corosync])
group = declare_dependency(link_with: group_lib, dependencies: [base, uv, corosync])
