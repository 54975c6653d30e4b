// Describes the network of the demo in words.

import { formatPercent } from '../../text/format.js';
import type { DelayRange } from '../scenario/faults/fault.js';
import { formatNames } from '../scenario/node-patterns.js';
import type { EngineKind } from '../scenario/scenario-node.js';

export interface DemoDescription {
  /** Title line of the display. */
  readonly title: string;
  /** Description in sentence form, without a final period. */
  readonly sentence: string;
}

const NODE_KINDS: Readonly<Record<EngineKind, string>> = {
  emulated: 'emulated nodes',
  local: 'real nodes on this machine',
  processes: 'processes on this machine',
  attached: 'attached nodes',
};

interface DescribedNetwork {
  readonly engine: EngineKind;
  readonly nodes: number;
  readonly topology: string;
  readonly delay: DelayRange;
  readonly loss: number;
  readonly seed: number;
  /** The seed nodes of a self-organizing cluster. */
  readonly join?: readonly string[];
}

/** Describes the demo network for the title line and the opening explanation. */
export function describeDemoNetwork({
  engine,
  nodes,
  topology,
  delay,
  loss,
  seed,
  join,
}: DescribedNetwork): DemoDescription {
  const links = [...formatDelay(delay), ...(loss === 0 ? [] : [`${formatPercent(loss)} packet loss`])];
  const title = [`Peerster: ${nodes} nodes`, join ? 'self-organizing' : topology, ...links, `seed ${seed}`].join(', ');
  const shape = join ? `joined through ${formatNames(join)}` : `connected in a ${topology} topology`;
  return { title, sentence: `${nodes} ${NODE_KINDS[engine]}, ${shape}` };
}

function formatDelay({ min, max }: DelayRange): string[] {
  if (max === 0) return [];
  return [min === max ? `${min} ms delay` : `${min}-${max} ms delay`];
}
