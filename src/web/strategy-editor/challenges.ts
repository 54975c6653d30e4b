import type { NetworkReport } from '../../testbed/recording/network-report.js';

/** A goal that a dissemination strategy is to reach among 25 nodes with four neighbors each. */
export interface Challenge {
  readonly title: string;
  /** A network file. */
  readonly file: string;
  /** Datagrams for each message, and ms from its publication to the last node. */
  readonly limits?: { readonly datagrams: number; readonly time: number };
}

/** Without anti-entropy nothing but the strategy brings a message anywhere. */
const networkFile = (loss: string): string => `
nodes: 25
topology: regular:4
links: { delay: 100 ms, loss: ${loss} }
settings: { antiEntropy: 0 }
workload: { from: [n1, n9, n17], every: 1 s, messages: 20 }
timeout: 25 s
`;

export const CHALLENGES: readonly [Challenge, ...Challenge[]] = [
  { title: 'Reach every node', file: networkFile('0%') },
  { title: 'Reach every node with 20% packet loss', file: networkFile('20%') },
  {
    title: 'Deliver in 450 ms with at most 32 packets per message',
    file: networkFile('0%'),
    limits: { datagrams: 32, time: 450 },
  },
];

/** By which nodes acknowledge what they have got: every strategy has these for nothing. */
const ACKNOWLEDGMENTS = ['status', 'tree'];

/** The datagrams of a strategy for each message. */
export function datagramsOf({ traffic, rumors }: NetworkReport): number {
  return traffic.reduce((sum, { kind, packets }) => sum + (ACKNOWLEDGMENTS.includes(kind) ? 0 : packets), 0) / rumors;
}
