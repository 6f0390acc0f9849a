# Two data nodes and a witness host, with no shared disk and no fence device.
cluster: demo
witness: {host: 10.77.9.1}
nodes:
  db1: {public: 10.77.0.11}
  db2: {public: 10.77.0.12}
