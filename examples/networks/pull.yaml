# A dissemination strategy of one's own: docs/strategies.md.
name: pull
description: Pull with feedback and a counter. Demers et al. have a residue of 3.1 % and 2.7 rumors per node (table 3, k = 1).

nodes: 1000
topology: complete
strategy:
  module: ../strategies/pull.ts
  parameters: { k: 1 }
settings: { antiEntropy: 0 }
links: { delay: 20 ms }

workload:
  from: n1
  once: 0

end: 40 s
assert:
  - residue: { atLeast: 0.5%, atMost: 9% } # 3.1 % on average; this is one run
