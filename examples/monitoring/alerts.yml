# Prometheus alerting rules for Peerster nodes. Alerts with `severity: page` indicate message loss or an unavailable
# node. Alerts with `severity: ticket` are not urgent.
groups:
  - name: peerster
    rules:
      - alert: PeersterDown
        expr: up{job="peerster"} == 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} is down"
          description: >-
            Prometheus cannot scrape the node. Check that the host is reachable and the process is running. If the
            process exited, its last log lines show the reason.

      - alert: PeersterNotReady
        expr: peerster_ready == 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} is not ready"
          description: >-
            The node is recovering its rumor IDs, joining its cluster or fetching the history. /readyz returns the reason.
            Check the --peers and --join flags and the cluster key, and check that UDP traffic reaches the other nodes.

      - alert: PeersterNodeIsolated
        expr: time() - peerster_last_receive_timestamp_seconds > 60 and on (instance, job) sum by (instance, job) (peerster_peers) > 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} has received nothing from its peers for over a minute"
          description: >-
            Check for a firewall that blocks UDP, an incorrect --advertise address, or an outage of all peers.

      - alert: PeersterNodeLagging
        expr: peerster_version_vector_rumors < on (job) group_left () max by (job) (peerster_version_vector_rumors offset 1m)
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} is missing rumors that other nodes had a minute ago"
          description: >-
            Gossip normally repairs gaps within seconds. Check for unresponsive peers and receive buffer errors
            (net.core.rmem_max). Also check whether the other nodes have already evicted the missing rumors from their
            logs.

      - alert: PeersterPeerUnresponsive
        expr: sum without (state) (peerster_peers{kind="configured",state!="reachable"}) > 0
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} unresponsive configured peers"
          description: >-
            The peers are down or unreachable, or the peer list is out of date. Run `peerster peers` to list them.

      - alert: PeersterMembersFailed
        expr: max by (job) (peerster_members{state="failed"}) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $value }} members of {{ $labels.job }} have failed"
          description: >-
            The members have crashed or are cut off by a partition. Run `peerster members --state failed` to list them.

      - alert: PeersterMembersFlapping
        expr: max by (job) (increase(peerster_member_changes_total{reason="recovered"}[30m])) > 5
        labels: { severity: ticket }
        annotations:
          summary: "Members of {{ $labels.job }} keep failing and recovering without a restart"
          description: >-
            Check for packet loss and overloaded hosts, or raise the linkTimeout and failureDelay settings.

      - alert: PeersterRumorCollision
        expr: increase(peerster_packets_dropped_total{reason="collision"}[10m]) > 0
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} received different rumors with the same origin and ID"
          description: >-
            Two nodes are publishing under the same name, or rumors are being forged. The log output of the node shows
            the origin.

      - alert: PeersterReceiveBufferErrors
        expr: rate(peerster_host_receive_buffer_errors_total[5m]) > 10
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "The host of {{ $labels.instance }} is dropping UDP datagrams"
          description: >-
            Receive buffers are overflowing. Raise net.core.rmem_max to 4194304, or give the node more CPU.

      - alert: PeersterReplicationStalled
        expr: peerster_stalled_origins > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "Replication on {{ $labels.instance }} has stalled ({{ $labels.cause }})"
          description: >-
            The node stays behind a peer without progress. Run "peerster status" to see the origins and the peers.

      - alert: PeersterBacklogFull
        expr: avg_over_time(peerster_backlog_full[5m]) > 0.5
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "Publishers on {{ $labels.instance }} are waiting most of the time"
          description: >-
            The node publishes faster than any of its peers receives. Publish more slowly, or check the peers and the
            network.

      - alert: PeersterApiErrors
        expr: sum by (instance, grpc_method) (rate(grpc_server_handled_total{grpc_code=~"INTERNAL|UNKNOWN|DATA_LOSS"}[5m])) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.grpc_method }} on {{ $labels.instance }} is failing with server errors"
          description: >-
            Calls are failing with INTERNAL, UNKNOWN or DATA_LOSS. See the log output of the node for details.

      - alert: PeersterSlowDisk
        expr: histogram_quantile(0.99, sum by (le, instance) (rate(peerster_log_sync_duration_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "The p99 log sync latency of {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          description: >-
            By default, SendMessage waits for a sync. Move the data directory (--data) to a faster disk, or check for
            other processes that write to the disk.

      - alert: PeersterEventLoopLag
        expr: nodejs_eventloop_lag_p99_seconds > 0.5
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "The p99 event loop lag of {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          description: >-
            The node has too little CPU for its load, or the host is swapping.
