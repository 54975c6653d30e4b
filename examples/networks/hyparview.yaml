# A dissemination strategy of one's own: docs/strategies.md.
name: hyparview
description: When half of the nodes have crashed, the others find new neighbors in their passive views. Leitão et al. 2007 show that then texts still reach all of them.

nodes: 1000
topology: star # n1 is the one by which all others join
strategy:
  module: ../strategies/hyparview.ts
  parameters: { joining: 10000 }
settings: { antiEntropy: 0 }
links: { delay: 1 ms }

warmUp: 20 s
timeline:
  - { at: 0, crash: ["*0", "*2", "*4", "*6", "*8"] }
workload:
  from: n1
  once: 10 s

end: 11 s
assert:
  - residue: { atMost: 0 }
