import { NetworkEngine, networkEngineToJSON } from '../../../../src/gen/peerster/v1alpha/network.js';
import { Network } from '../network.js';
import type { Node } from '../node.js';
import type { Program } from './program.js';

/** Maximum number of output lines shown for each node. */
const MAX_LINES_SHOWN = 20;
/** Prevents a hung server from blocking the end of a failed test. */
const TIMEOUT_MS = 10_000;
/**
 * Matches lines that a node prints even when it is idle. For nodes in a network, the server already filters them out.
 */
const ROUTINE_LINE = /^(STATUS from|PEERS|MONGERING with|FLIPPED COIN sending|IN SYNC WITH|DSDV)\b/;
/** The log line that every node prints at startup. */
const STARTUP_LINE = /^\S+ info \[.*\] node started /;

/**
 * Returns diagnostics for a failed test. The fixtures of `peerster/vitest` call this function automatically.
 *
 * @param subject - A network that is still running, or a node from `startNode`.
 * @returns The recent output of a node, or a network's timeline followed by its engine and seed.
 * @throws {PeersterError} If the node or the server is down or does not respond within 10 seconds.
 */
export async function describeFailure(subject: Network | (Node & { readonly program: Program })): Promise<string> {
  if (subject instanceof Network) return describeNetwork(subject);
  const { name } = await subject.info({ signal: AbortSignal.timeout(TIMEOUT_MS) });
  const lines = subject.program.output.filter((line) => !ROUTINE_LINE.test(line) && !STARTUP_LINE.test(line));
  return formatOutput(name, lines.slice(-MAX_LINES_SHOWN)).join('\n');
}

async function describeNetwork(network: Network): Promise<string> {
  const options = { signal: AbortSignal.timeout(TIMEOUT_MS) };
  const { text } = await network.rpc.getFailureReport({ network: network.name }, options);
  const { network: summary } = await network.info(options);
  const engine = networkEngineToJSON(summary?.engine ?? NetworkEngine.NETWORK_ENGINE_UNSPECIFIED)
    .replace('NETWORK_ENGINE_', '')
    .toLowerCase();
  return `${text}\nto reproduce, create the network with { engine: '${engine}', seed: ${summary?.seed} }`;
}

function formatOutput(name: string, lines: readonly string[]): readonly string[] {
  return lines.length === 0 ? [] : [`last output of ${name}:`, ...lines.map((line) => `  ${line}`)];
}
