# Sensors that detect a fire: a grid in a wood. They report until the fire destroys them, and the ranger at the edge must be warned.
name: fire
description: Six by six sensors on lossy radio. The fire takes four of them, one after another, while all around it report.

nodes: { count: 36, prefix: s }
topology: grid:6
links: { delay: 20-40 ms, loss: 10% }
settings: { antiEntropy: 500 ms }

workload:
  # s15, s16, s21 and s22 stand in the middle; they feel it first.
  - { from: [s15, s16, s21, s22], every: 500 ms, messages: 2, text: "hot ({n})" }
  - { from: [s8, s11, s26, s29], start: 1 s, every: 500 ms, messages: 4, text: "smoke ({n})" }

timeline:
  - { at: 2 s, crash: s15 }
  - { at: 2.5 s, crash: s16 }
  - { at: 3 s, crash: s21 }
  - { at: 3.5 s, crash: s22 }

timeout: 30 s
assert:
  - inOrder
  - noneLost # also of the destroyed sensors
  - delivered: { to: s1, within: 4 s } # the ranger's
  - delivered: { fraction: 99%, within: 4 s }
