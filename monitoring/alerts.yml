# Alert rules for Prometheus: name this file in rule_files, and scrape port 5411 of every node.
# Each fires once for a cluster, however many of its nodes tell the same.
groups:
  - name: holdfast
    rules:
      # Also when no node says anything any more. A cluster that is given up stops firing after a day.
      - alert: HoldfastNoQuorum
        expr: |
          count by (cluster) (last_over_time(holdfast_quorate[1d]))
            unless count by (cluster) (holdfast_quorate == 1)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ $labels.cluster }} says that it has quorum"
          description: "Nothing is served, or no node can be asked. On any node: holdfast status"

      - alert: HoldfastInstanceDown
        expr: |
          max by (cluster, name) (holdfast_instance_wanted) == 1
            unless max by (cluster, name) (holdfast_instance_phase{phase="online"}) == 1
            unless max by (cluster, name) (holdfast_instance_role{role="copy"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.name }} of {{ $labels.cluster }} is to be online, and is not"
          description: "On any node: holdfast why {{ $labels.name }}"

      - alert: HoldfastNextFailureNotCarried
        expr: min by (cluster) (holdfast_survives_one_failure) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cluster }} would not carry the failure of one more node"
          description: "Which one, and what would heal it: holdfast plan"

      # Also when it is up and says nothing: a balancer then takes it for down. One that was drained is away on purpose.
      - alert: HoldfastNodeDown
        expr: |
          (
            max by (cluster, node) (holdfast_node_up) == 0
            or max by (cluster, node) (holdfast_node_up) and on (cluster, node) label_replace(
              count by (cluster, observer) (last_over_time(holdfast_quorate[1d]))
                unless count by (cluster, observer) (holdfast_quorate), "node", "$1", "observer", "(.*)")
          ) unless max by (cluster, node) (holdfast_node_drained) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} of {{ $labels.cluster }} is down, or its holdfast-web does not answer"
          description: "On any node: holdfast status. If that has it up, there: systemctl status holdfast-web"

      - alert: HoldfastFailover
        expr: time() - max by (cluster, name, reason, from, to) (holdfast_instance_last_failover_timestamp_seconds) < 600
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.name }} of {{ $labels.cluster }} failed over from {{ $labels.from }} to {{ $labels.to }}: {{ $labels.reason }}"
          description: "What it took: holdfast why {{ $labels.name }}"

      # Links, witness, paths, disks that fill, slips in a database's files: what the rules above do not tell.
      - alert: HoldfastNeedsAttention
        expr: max by (cluster, code) (holdfast_warnings{code!~"node-down|no-quorum|failed|stranded|last-vote|no-next"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cluster }} warns of {{ $labels.code }}"
          description: "The warning, and what ends it: holdfast status"
