# Grading file for the first homework of a course. It covers gossip and anti-entropy, but not file sharing or search.
name: Homework 1, gossip
profile: 2018

networks:
  - file: networks/grade.yaml # ten nodes, 20% packet loss, and a partition that heals
    points: 30
    runs: 2
  - name: crash
    points: 20
    network:
      profile: 2018
      nodes: 6
      topology: ring
      workload: { from: [n1, n4], every: 500 ms, messages: 10 }
      timeline:
        - { at: 2 s, crash: n3 }
        - { at: 4 s, restart: n3, memory: lost }
      assert: [inOrder, noneLost]

# These points are divided evenly among the requirements in the listed chapters of docs/guides/write-a-node, except
# those listed below.
conformance: { points: 40, only: [datagrams, rumors, status, coin, anti-entropy] }

# Points for individual requirements. A violation in any test forfeits the points.
requirements:
  G5: 10 # acknowledges every rumor with a Status
  O8: 0 # the format of the PEERS line is not graded

# If three or more submissions fail with the same message, assume a problem with the grading machine and deduct no
# points.
penalizeSharedFailures: false

rounding: 1
