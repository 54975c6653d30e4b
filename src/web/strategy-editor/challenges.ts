// The goals of the strategy editor. All challenges use a network of 25 nodes with four neighbors each.

import type { NetworkReport } from '../../testbed/recording/network-report.js';

/** A goal for a custom dissemination strategy: deliver every message to every node, optionally within limits. */
export interface Challenge {
  /** Short, unique name for the challenge's tab. */
  readonly name: string;
  readonly title: string;
  readonly description: string;
  /** Contents of the network file in which the strategy runs. */
  readonly file: string;
  /** Maximum number of packets per message, and maximum time to reach the last node in milliseconds. */
  readonly limits?: { readonly datagrams: number; readonly time: number };
}

/** Returns a challenge's network file. Anti-entropy is disabled so that only the strategy delivers messages. */
const networkFile = (loss: string): string => `
nodes: 25
topology: regular:4
links: { delay: 100 ms, loss: ${loss} }
settings: { antiEntropy: 0 }
workload: { from: [n1, n9, n17], every: 1 s, messages: 20 }
timeout: 25 s
`;

export const CHALLENGES: readonly [Challenge, ...Challenge[]] = [
  {
    name: 'Coverage',
    title: 'Reach every node',
    description:
      'The network has 25 nodes with four neighbors each, and every link takes 100 ms. Three nodes publish 20 messages in total. Deliver all of them to every node.',
    file: networkFile('0%'),
  },
  {
    name: 'Packet loss',
    title: 'Reach every node with 20% packet loss',
    description:
      'The same 25 nodes now lose one packet in five. Anti-entropy is disabled, so a lost packet is sent again only if your strategy sends it.',
    file: networkFile('20%'),
  },
  {
    name: 'Efficiency',
    title: 'Deliver in 450 ms with at most 32 packets per message',
    description:
      'No packets are lost, but flooding sends too many. Find out which links deliver only duplicates, and stop using them.',
    file: networkFile('0%'),
    limits: { datagrams: 32, time: 450 },
  },
];

/** Packet kinds that carry acknowledgments, which do not count toward a strategy's packet limit. */
const ACKNOWLEDGMENT_KINDS = ['status', 'tree'];

/** Returns the average number of packets sent per message, excluding acknowledgments. */
export function packetsPerMessage({ traffic, rumors }: NetworkReport): number {
  return (
    traffic.reduce((sum, { kind, packets }) => sum + (ACKNOWLEDGMENT_KINDS.includes(kind) ? 0 : packets), 0) / rumors
  );
}
