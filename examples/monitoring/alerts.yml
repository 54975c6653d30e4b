# Alerts for gossip nodes. `severity: page` is for what loses messages or stops a node, `ticket` for what can wait until morning.
groups:
  - name: peerster
    rules:
      - alert: PeersterDown
        expr: up{job="peerster"} == 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: The process has ended, or its machine is gone. Its last log lines say why it ended.

      - alert: PeersterNotReady
        expr: peerster_ready == 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} may not issue ids"
          description: It waits for a peer that knows which ids it has used before. Check its -peers, and whether UDP reaches them.

      - alert: PeersterNodeIsolated
        expr: time() - peerster_last_receive_timestamp_seconds > 60 and on (instance, job) sum by (instance, job) (peerster_peers) > 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} has heard no peer for a minute"
          description: "The node is cut off: a firewall, a wrong -advertise, or all its peers are down."

      - alert: PeersterNodeLagging
        expr: peerster_version_vector_rumors < on (job) group_left () max by (job) (peerster_version_vector_rumors offset 1m)
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} lacks rumors that others have held for a minute"
          description: >-
            Gossip should close such gaps within seconds. Look for silent peers, for losses in receive buffers (net.core.rmem_max), and for a log
            that is full at the others, which then no longer have what is missing.

      - alert: PeersterPeerUnresponsive
        expr: peerster_peers{kind="configured",state="unresponsive"} > 0
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} does not hear {{ $value }} of its configured peers"
          description: They are down or cut off, or the list is old. `peerster peers` names them.

      - alert: PeersterRumorCollision
        expr: increase(peerster_packets_dropped_total{reason="collision"}[10m]) > 0
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} got two texts under one id"
          description: Two nodes publish under one name, or somebody forges rumors. The log of the node names the origin.

      - alert: PeersterReceiveBufferErrors
        expr: rate(peerster_host_receive_buffer_errors_total[5m]) > 10
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: The machine of {{ $labels.instance }} loses datagrams
          description: "Receive buffers are full: raise net.core.rmem_max to 4194304, or give the node more processor."

      - alert: PeersterApiErrors
        expr: sum by (instance, grpc_method) (rate(grpc_server_handled_total{grpc_code=~"INTERNAL|UNKNOWN|DATA_LOSS"}[5m])) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.grpc_method }} of {{ $labels.instance }} fails by a fault of the program"
          description: The log of the node has the details.

      - alert: PeersterSlowDisk
        expr: histogram_quantile(0.99, sum by (le, instance) (rate(peerster_log_sync_duration_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: The disk of {{ $labels.instance }} takes {{ $value | humanizeDuration }} for a sync
          description: "Each answer to SendMessage waits for one: move -data to a faster disk, or see what else writes there."

      - alert: PeersterEventLoopLag
        expr: nodejs_eventloop_lag_p99_seconds > 0.5
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} does not answer for {{ $value | humanizeDuration }} at a time"
          description: It has too little processor for its load, or swaps.
