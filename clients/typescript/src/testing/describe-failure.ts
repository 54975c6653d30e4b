import { NetworkEngine } from '../../../../src/gen/peerster/v1alpha/network.js';
import { Network } from '../network.js';
import type { Node } from '../node.js';
import type { Program } from './program.js';

/** How many nodes are shown, and how many lines of each. */
export const SHOWN = { nodes: 20, lines: 20 };
/** A server that hangs must not keep a failed test from ending. */
const LIMIT_MS = 10_000;
/** What a node prints of every packet, also while nothing happens. Networks leave these lines out by themselves. */
const QUIET_LINE = /^(STATUS from|PEERS|MONGERING with|FLIPPED COIN sending|IN SYNC WITH|DSDV)\b/;

/**
 * What a person wants to know of a network in which a test failed: what happened last at its nodes, what is missing and why, and how to make
 * the same network again. Of a single node: what happened last. It has to run still: the fixtures of `peerster/vitest` see to that.
 */
export async function describeFailure(one: Network | (Node & { readonly program: Program })): Promise<string> {
  if (one instanceof Network) return describeNetwork(one);
  const { name } = await one.info({ signal: AbortSignal.timeout(LIMIT_MS) });
  return printed(name, one.program.lines.filter((line) => !QUIET_LINE.test(line)).slice(-SHOWN.lines)).join('\n');
}

async function describeNetwork(network: Network): Promise<string> {
  const until = { signal: AbortSignal.timeout(LIMIT_MS) };
  const { network: summary, nodes } = await network.describe(until);
  const parts: string[] = [];
  for (const { name } of nodes.slice(0, SHOWN.nodes)) {
    const lines = await network.lines(name, SHOWN.lines, { notable: true, ...until }).catch(() => []); // perhaps none are kept
    parts.push(...printed(name, lines));
  }
  const { converged, description } = await network.explain(undefined, until);
  if (!converged) parts.push('what is missing:', `  ${description.replaceAll('\n', '\n  ')}`);
  const engine = NetworkEngine[summary?.engine ?? 0];
  return [...parts, `the same network again: engine: NetworkEngine.${engine}, seed: ${summary?.seed}n`].join('\n');
}

function printed(name: string, lines: readonly string[]): readonly string[] {
  return lines.length === 0 ? [] : [`${name} printed last:`, ...lines.map((line) => `  ${line}`)];
}
