# A dissemination strategy of one's own: docs/strategies.md.
name: peer sampling
description: Each node is in about as many views as a view has entries, 30. Jelasity et al. 2007 show that by swapping these in-degrees differ less than in a random graph.

nodes: 1000
topology: regular:4
strategy:
  module: ../strategies/peer-sampling.ts
  parameters: { healer: 0, swapper: 15 }
settings: { antiEntropy: 0 }
links: { delay: 10 ms }

warmUp: 0
end: 60 s
