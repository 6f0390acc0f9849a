tls_sources = files(
  'authority.c',
  'certificate.c',
  'chain.c',
  'pem.c',
  'pin.c',
  'signature.c',
)
tls_lib = static_library('holdfast-tls', tls_sources, include_directories: includes,
  implicit_include_directories: false, dependencies: [base, crypto, gnutls])
tls = declare_dependency(link_with: tls_lib, dependencies: [base, crypto, gnutls])
