# The cluster of the lab with two arrays; lab/support/arrays.py adds its instances.
cluster: demo
networks:
  public:  {subnet: 10.77.0.0/24}
  private: {subnet: 10.77.1.0/24}
nodes:
  db1: {public: 10.77.0.11, private: 10.77.1.11}
  db2: {public: 10.77.0.12, private: 10.77.1.12}
  db3: {public: 10.77.0.13, private: 10.77.1.13}
quarantine: {failures: 0}
timings: {patience: 0s}
