# Three nodes with one network, no shared disk and no fence device. Each scenario adds its instance.
cluster: demo
nodes:
  db1: {public: 10.77.0.11}
  db2: {public: 10.77.0.12}
  db3: {public: 10.77.0.13}
