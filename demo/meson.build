# The demo's database client, for builds without the tests.
tool = '../test/tool'
executable('hf_client', tool / 'hf_client.c', tool / 'hf_client_ledger.c', tool / 'hf_client_link.c',
  tool / 'hf_client_compare.c', tool / 'hf_client_verify.c',
  include_directories: [includes, include_directories(tool)], dependencies: pq)
