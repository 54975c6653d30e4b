# Fire detection: a grid of sensors in a forest. Sensors report until the fire destroys them, and the warnings must
# reach the ranger at the edge.
#
# Use `--set loss=40% --runs 30` to see the warnings miss their deadline in most runs. Crash `s2` and `s7` at time 0 to
# disconnect the ranger's sensor.
name: fire
description: A 6 x 6 sensor grid with lossy radio links. The fire destroys four sensors in turn while the surrounding sensors report smoke.

nodes: { count: 36, prefix: s }
topology: grid:6
links: { delay: 20-40 ms, loss: 10% }
settings: { antiEntropy: 500 ms }

workload:
  # s15, s16, s21 and s22 are in the center and detect the fire first.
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
  - noneLost # includes messages from the destroyed sensors
  - delivered: { to: s1, within: 4 s } # s1 is at the ranger station
  - delivered: { fraction: 99%, within: 4 s }
