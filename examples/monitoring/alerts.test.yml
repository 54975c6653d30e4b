# promtool test rules alerts.test.yml
rule_files: [alerts.yml]
evaluation_interval: 30s

tests:
  - name: three nodes that are well raise no alert
    interval: 30s
    input_series:
      - { series: 'up{job="peerster",instance="a"}', values: 1x60 }
      - { series: 'peerster_ready{job="peerster",instance="a"}', values: 1x60 }
      - { series: 'peerster_version_vector_rumors{job="peerster",instance="a"}', values: 0+100x60 }
      - { series: 'peerster_version_vector_rumors{job="peerster",instance="b"}', values: 0+100x60 }
      - { series: 'peerster_last_receive_timestamp_seconds{job="peerster",instance="a"}', values: 0+30x60 }
      - { series: 'peerster_peers{job="peerster",instance="a",kind="configured",state="active"}', values: 1x60 }
      - { series: 'peerster_peers{job="peerster",instance="a",kind="configured",state="unresponsive"}', values: 0x60 }
    alert_rule_test:
      - { eval_time: 25m, alertname: PeersterDown }
      - { eval_time: 25m, alertname: PeersterNotReady }
      - { eval_time: 25m, alertname: PeersterNodeIsolated }
      - { eval_time: 25m, alertname: PeersterNodeLagging }
      - { eval_time: 25m, alertname: PeersterPeerUnresponsive }

  - name: a node that is cut off is behind and hears nobody
    interval: 30s
    input_series:
      - { series: 'peerster_version_vector_rumors{job="peerster",instance="a"}', values: 0+100x60 }
      - { series: 'peerster_version_vector_rumors{job="peerster",instance="b"}', values: 0+100x10 1000x50 }
      - { series: 'peerster_last_receive_timestamp_seconds{job="peerster",instance="b"}', values: 0+30x10 300x50 }
      - { series: 'peerster_peers{job="peerster",instance="b",kind="configured",state="active"}', values: 1x60 }
    alert_rule_test:
      - eval_time: 20m
        alertname: PeersterNodeLagging
        exp_alerts:
          - exp_labels: { severity: page, job: peerster, instance: b }
            exp_annotations:
              summary: b lacks rumors that others have held for a minute
              description: >-
                Gossip should close such gaps within seconds. Look for silent peers, for losses in receive buffers (net.core.rmem_max), and for a log
                that is full at the others, which then no longer have what is missing.
      - eval_time: 20m
        alertname: PeersterNodeIsolated
        exp_alerts:
          - exp_labels: { severity: page, job: peerster, instance: b }
            exp_annotations:
              summary: b has heard no peer for a minute
              description: "The node is cut off: a firewall, a wrong -advertise, or all its peers are down."
