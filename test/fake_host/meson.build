# The host on which unit tests and fuzzers run daemon modules.
fake_host_wraps = []
foreach symbol : ['hf_boottime_ms', 'hf_wall_ms', 'hf_control_reply', 'hf_core_state', 'hf_core_self',
    'hf_core_condition', 'hf_core_view', 'hf_core_local_view', 'hf_core_awaits_ms', 'hf_core_beside',
    'hf_core_next', 'hf_core_lacks']
  fake_host_wraps += '-Wl,--wrap=' + symbol
endforeach
fake_host_lib = static_library('fake-host', 'fake_host.c', include_directories: includes,
  dependencies: daemon_modules.partial_dependency(compile_args: true, includes: true))
fake_host = declare_dependency(link_whole: fake_host_lib, link_args: fake_host_wraps,
  include_directories: '.', dependencies: daemon_modules)
