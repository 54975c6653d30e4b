# A dissemination strategy of one's own: docs/strategies.md.
name: counter
description: Mongering with feedback and a counter. Demers et al. have a residue of 3.7 % and 3.3 rumors per node (table 1, k = 2).

nodes: 1000
topology: complete
strategy:
  module: ../strategies/counter.ts
  parameters: { k: 2 }
settings: { antiEntropy: 0 }
links: { delay: 20 ms }

workload:
  from: n1
  once: 0

end: 60 s
assert:
  - residue: { atLeast: 1%, atMost: 8% } # 3.7 % on average; this is one run
