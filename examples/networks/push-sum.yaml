# Example of a custom dissemination strategy. See docs/guides/custom-strategies.md.
name: push-sum
description: Every node estimates the mean of the numbers 1 to 100, which is 50.5. Kempe et al. (2003) show that the variance of the estimates halves in each round.

nodes: 100
topology: complete
strategy: ../strategies/push-sum.ts
settings: { antiEntropy: 0 }
links: { delay: 20 ms }

warmUp: 0
end: 30 s
