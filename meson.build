project('holdfast', 'c',
  version: '0.4.0',
  meson_version: '>= 0.56',
  default_options: [
    'c_std=c17',
    'warning_level=2',
    'buildtype=debugoptimized',
    'b_ndebug=false',
    'b_pie=true',
    'prefix=/usr/local',
  ])

cc = meson.get_compiler('c')
add_project_arguments(
  '-D_GNU_SOURCE',
  '-DHF_VERSION="' + meson.project_version() + '"',
  cc.get_supported_arguments('-Wshadow', '-Wconversion', '-Wstrict-prototypes', '-Wvla',
    '-fno-strict-aliasing', '-fno-common'),
  language: 'c')
if cc.get_id() == 'clang'
  # Tables omit trailing fields and join string literals, and ioctl buffers embed kernel structures with flexible arrays.
  add_project_arguments('-Wno-missing-field-initializers', '-Wno-string-concatenation',
    '-Wno-gnu-variable-sized-type-not-at-end', language: 'c')
endif
# Hardening, in every build (test/hardening). Fortifying needs an optimiser, and hides calls from sanitizers.
hardening = cc.get_supported_arguments('-fstack-protector-strong', '-fstack-clash-protection', '-fcf-protection')
hardening += ['-Wformat', '-Wformat-security']
if get_option('optimization') not in ['0', 'plain'] and get_option('b_sanitize') == 'none'
  hardening += ['-U_FORTIFY_SOURCE', '-D_FORTIFY_SOURCE=2']
endif
add_project_arguments(hardening, language: 'c')
add_project_link_arguments('-Wl,-z,relro', '-Wl,-z,now', '-Wl,-z,noexecstack', language: 'c')
# These are separate libraries before glibc 2.34.
if not cc.has_function('dlopen')
  add_project_link_arguments('-pthread', '-ldl', language: 'c')
endif
includes = include_directories('src')

cmocka = dependency('cmocka', required: get_option('tests'))
uv = dependency('libuv')
jansson = dependency('jansson')
gnutls = dependency('gnutls')
sodium = dependency('libsodium')
zstd = dependency('libzstd', version: '>= 1.4')
sqlite = dependency('sqlite3')
yaml = dependency('yaml-0.1')
mnl = dependency('libmnl')
blkid = dependency('blkid')
xml = dependency('libxml-2.0')
event = [dependency('libevent_core'), dependency('libevent_extra'), dependency('libevent_openssl')]
openssl = dependency('openssl')
crypto = dependency('libcrypto')
corosync = [dependency('libcpg', version: '>= 3.1'), dependency('libquorum'), dependency('libvotequorum'),
  dependency('libcfg'), dependency('libcmap')]

units = get_option('systemd_units')
if units == ''
  units = get_option('prefix') / 'lib/systemd/system'
endif
configure_file(input: 'systemd/holdfastd.service', output: 'holdfastd.service',
  configuration: {'sbindir': get_option('prefix') / get_option('sbindir')},
  install: true, install_dir: units)
configure_file(input: 'systemd/holdfast-web.service', output: 'holdfast-web.service',
  configuration: {'sbindir': get_option('prefix') / get_option('sbindir')},
  install: true, install_dir: units)
configure_file(input: 'systemd/holdfast-patch.service', output: 'holdfast-patch.service',
  configuration: {'bindir': get_option('prefix') / get_option('bindir')},
  install: true, install_dir: units)
# needrestart and apt read /etc alone; who installs elsewhere than for the whole system gets these beside the rest.
etc = get_option('prefix') in ['/usr', '/usr/local'] ? '/etc' : get_option('sysconfdir')
install_data('debian/needrestart/holdfast.conf', install_dir: etc / 'needrestart/conf.d')
install_data('rpm/firewalld/holdfast.xml', 'rpm/firewalld/holdfast-web.xml',
  install_dir: get_option('prefix') / 'lib/firewalld/services')
install_data('debian/apt/51holdfast-cluster', install_dir: etc / 'apt/apt.conf.d')
configure_file(input: 'systemd/holdfast-guard.service', output: 'holdfast-guard.service',
  configuration: {'sbindir': get_option('prefix') / get_option('sbindir')},
  install: true, install_dir: units)
install_data('systemd/holdfast-instances.service', install_dir: units)
install_data('systemd/corosync.conf', rename: '10-holdfast.conf', install_dir: units / 'corosync.service.d')
install_data('systemd/sysusers.conf', rename: 'holdfast.conf',
  install_dir: get_option('prefix') / 'lib/sysusers.d')
configure_file(input: 'systemd/59-holdfast.rules', output: '59-holdfast.rules',
  configuration: {'sbindir': get_option('prefix') / get_option('sbindir')},
  install: true, install_dir: units / '../../udev/rules.d')
install_data('systemd/tmpfiles.conf', rename: 'holdfast.conf',
  install_dir: get_option('prefix') / 'lib/tmpfiles.d')

if get_option('fuzzers')
  # Small worlds: a step touches less memory, so more inputs are tried. What UBSan sees ends the target.
  add_project_arguments('-fsanitize=fuzzer-no-link', '-fno-sanitize-recover=all',
    '-DHF_INSTANCES_MAX=48u', language: 'c')
  subdir('src')
  subdir('test/fake_host')
  subdir('test/fuzz')
else
  subdir('src')
  subdir('pages')
  subdir('monitoring')
  subdir('ansible')
  subdir('console')
  if get_option('tests')
    subdir('sim')
    subdir('test')
    subdir('test/fuzz')
  elif get_option('demo')
    subdir('sim')
    subdir('demo')
  endif
endif
