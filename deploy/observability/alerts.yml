groups:
  - name: drover
    rules:
      - alert: DroverAgentDown
        expr: up{job="drover"} == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "The agent at {{ $labels.instance }} does not answer."
          description: "Check that it runs, and read its log."
      - alert: DroverNoLeader
        expr: drover_raft_has_leader == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The server at {{ $labels.instance }} knows no leader."
          description: "Run `drover server members`. A majority of the servers must reach each other."
      - alert: DroverLeaderFlapping
        expr: sum(increase(nomad_raft_state_leader[15m])) > 3
        labels:
          severity: warning
        annotations:
          summary: "The leader has changed more than three times in 15 minutes."
          description: "Look for slow disks, a slow network or a busy event loop on the servers."
      - alert: DroverServerUnhealthy
        expr: nomad_nomad_autopilot_healthy == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A server is unhealthy."
          description: "Run `drover operator autopilot health`."
      - alert: DroverSlowDisk
        expr: nomad_raft_leader_dispatchLog{quantile="0.9"} > 100
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The Raft log at {{ $labels.instance }} takes more than 100 ms for a write."
          description: "Move the data directory to a faster disk."
      - alert: DroverEventLoopDelayed
        expr: drover_runtime_event_loop_delay{quantile="0.99"} > 250
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The agent at {{ $labels.instance }} answers late."
          description: "Check whether the machine is overloaded, and which requests the agent gets."
      - alert: DroverHeapAlmostFull
        expr: nomad_runtime_alloc_bytes / drover_runtime_heap_limit > 0.85
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The heap of the agent at {{ $labels.instance }} is almost full."
          description: "Run `drover system gc`, or raise --max-old-space-size in NODE_OPTIONS."
      - alert: DroverRequestsFailing
        expr: sum by (instance) (rate(drover_http_requests{status=~"5.."}[5m])) / sum by (instance) (rate(drover_http_requests[5m])) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "More than a tenth of the requests to {{ $labels.instance }} fail."
          description: "The label `endpoint` of drover_http_requests shows which ones."
      - alert: DroverSchedulingBehind
        expr: nomad_nomad_broker_total_ready > 100
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Evaluations arrive faster than they are processed."
          description: "Run `drover eval list`, and check that the broker is not paused."
      - alert: DroverJobBlocked
        expr: nomad_nomad_job_summary_queued > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Job {{ $labels.exported_job }} in {{ $labels.namespace }} cannot be placed completely."
          description: "Run `drover job why` for it."
      - alert: DroverAllocationsFailing
        expr: delta(nomad_nomad_job_summary_failed[15m]) > 3
        labels:
          severity: warning
        annotations:
          summary: "Allocations of job {{ $labels.exported_job }} in {{ $labels.namespace }} keep failing."
          description: "Run `drover event history -job` for it."
      - alert: DroverNodesDown
        expr: sum by (node_pool) (drover_nodes{status=~"down|disconnected"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Nodes in the pool {{ $labels.node_pool }} are down."
          description: "Run `drover node status`."
      - alert: DroverNodeDiskAlmostFull
        expr: nomad_client_host_disk_used_percent > 90
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The disk {{ $labels.disk }} of {{ $labels.instance }} is almost full."
          description: "Free space on it, for example with `drover system gc`."
      - alert: DroverDependencyDown
        expr: nomad_dependency_up == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "The agent at {{ $labels.instance }} cannot reach {{ $labels.system }}."
          description: "`drover node status` shows the reason."
