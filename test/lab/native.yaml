# The cluster of the scenarios on native nodes, each of which adds its instances. These have no reservations:
# the lab's power switch fences.
cluster: demo
networks:
  public:  {subnet: 10.77.0.0/24}
  private: {subnet: 10.77.1.0/24}
nodes:
  db1: {public: 10.77.0.11, private: 10.77.1.11}
  db2: {public: 10.77.0.12, private: 10.77.1.12}
  db3: {public: 10.77.0.13, private: 10.77.1.13}
fencing: [{agent: fence_lab, options_file: /etc/holdfast/switch.conf}]
timings: {token: 2s, heartbeat: 0s}
quarantine: {failures: 0}
