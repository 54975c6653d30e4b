# Example of a custom dissemination strategy. See docs/guides/custom-strategies.md.
name: peer sampling
description: Each node appears in about 30 views, which equals the view size. Jelasity et al. (2007) show that swapping keeps in-degrees more uniform than in a random graph.

nodes: 1000
topology: regular:4
strategy:
  module: ../strategies/peer-sampling.ts
  parameters: { healer: 0, swapper: 15 }
settings: { antiEntropy: 0 }
links: { delay: 10 ms }

warmUp: 0
end: 60 s
