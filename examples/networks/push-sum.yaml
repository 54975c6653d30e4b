# A dissemination strategy of one's own: docs/strategies.md.
name: push-sum
description: The numbers 1 to 100 have the mean 50.5, which every node learns. By Kempe et al. 2003 the variance of the estimates halves in each round.

nodes: 100
topology: complete
strategy: ../strategies/push-sum.ts
settings: { antiEntropy: 0 }
links: { delay: 20 ms }

warmUp: 0
end: 30 s
