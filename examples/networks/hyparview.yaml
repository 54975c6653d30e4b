# Example of a custom dissemination strategy. See docs/guides/custom-strategies.md.
name: hyparview
description: After half of the nodes crash, the survivors find new neighbors in their passive views. Leitão et al. (2007) show that messages still reach all surviving nodes.

nodes: 1000
topology: star # all other nodes join through n1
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
