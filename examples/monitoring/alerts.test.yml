# Unit tests for alerts.yml. Run them with: promtool test rules alerts.test.yml
rule_files: [alerts.yml]
evaluation_interval: 30s

tests:
  - name: healthy nodes raise no alerts
    interval: 30s
    input_series:
      - { series: 'up{job="peerster",instance="a"}', values: 1x60 }
      - { series: 'peerster_ready{job="peerster",instance="a"}', values: 1x60 }
      - { series: 'peerster_version_vector_rumors{job="peerster",instance="a"}', values: 0+100x60 }
      - { series: 'peerster_version_vector_rumors{job="peerster",instance="b"}', values: 0+100x60 }
      - { series: 'peerster_last_receive_timestamp_seconds{job="peerster",instance="a"}', values: 0+30x60 }
      - { series: 'peerster_peers{job="peerster",instance="a",kind="configured",state="reachable"}', values: 1x60 }
      - { series: 'peerster_peers{job="peerster",instance="a",kind="configured",state="unreachable"}', values: 0x60 }
    alert_rule_test:
      - { eval_time: 25m, alertname: PeersterDown }
      - { eval_time: 25m, alertname: PeersterNotReady }
      - { eval_time: 25m, alertname: PeersterNodeIsolated }
      - { eval_time: 25m, alertname: PeersterNodeLagging }
      - { eval_time: 25m, alertname: PeersterPeerUnresponsive }

  - name: a partitioned node raises the lagging and isolated alerts
    interval: 30s
    input_series:
      - { series: 'peerster_version_vector_rumors{job="peerster",instance="a"}', values: 0+100x60 }
      - { series: 'peerster_version_vector_rumors{job="peerster",instance="b"}', values: 0+100x10 1000x50 }
      - { series: 'peerster_last_receive_timestamp_seconds{job="peerster",instance="b"}', values: 0+30x10 300x50 }
      - { series: 'peerster_peers{job="peerster",instance="b",kind="configured",state="reachable"}', values: 1x60 }
    alert_rule_test:
      - eval_time: 20m
        alertname: PeersterNodeLagging
        exp_alerts:
          - exp_labels: { severity: page, job: peerster, instance: b }
            exp_annotations:
              summary: "b is missing rumors that other nodes had a minute ago"
              description: >-
                Gossip normally repairs gaps within seconds. Check for unresponsive peers and receive buffer errors
                (net.core.rmem_max). Also check whether the other nodes have already evicted the missing rumors from
                their logs.
      - eval_time: 20m
        alertname: PeersterNodeIsolated
        exp_alerts:
          - exp_labels: { severity: page, job: peerster, instance: b }
            exp_annotations:
              summary: "b has received nothing from its peers for over a minute"
              description: >-
                Check for a firewall that blocks UDP, an incorrect --advertise address, or an outage of all peers.
