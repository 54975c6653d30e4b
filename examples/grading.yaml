# Grades the first homework of a course: gossip and anti-entropy, and no files or search yet.
name: Homework 1, gossip
profile: 2018

networks:
  - file: networks/grade.yaml # ten nodes, links that lose a fifth, a partition that heals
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

# Shared evenly by all requirements of these chapters of docs/guide that have no points below.
conformance: { points: 40, only: [datagrams, rumors, status, coin, anti-entropy] }

# Points of their own, wherever it shows that they are broken.
requirements:
  G5: 10 # answers every rumor with a Status
  O8: 0 # the form of the line PEERS: not graded

# What three or more fail with in the same words: a fault of this machine, which costs nobody points.
penalizeSharedFailures: false

rounding: 1
