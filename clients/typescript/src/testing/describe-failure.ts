import { mkdtemp, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  FailureReportFormat,
  NetworkEngine,
  networkEngineToJSON,
} from '../../../../src/gen/peerster/v1alpha/network.js';
import { Network } from '../network.js';
import type { Node } from '../node.js';
import { type CallOptions, toReportText } from '../options.js';
import type { Program } from './program.js';

/** Maximum number of output lines shown for each node. */
const MAX_LINES_SHOWN = 20;
/** Maximum number of characters of an error that a diagram shows. */
const MAX_ERROR_LENGTH = 4_000;
/** Prevents a hung server from blocking the end of a failed test. */
const TIMEOUT_MS = 10_000;
/**
 * Matches lines that a node prints even when it is idle. For nodes in a network, the server already filters them out.
 */
const ROUTINE_LINE = /^(STATUS from|PEERS|MONGERING with|FLIPPED COIN sending|IN SYNC WITH|DSDV)\b/;
/** The log lines that every node prints at startup. */
const STARTUP_LINE = /^\S+ info \[.*\] node (started|is ready;) /;

/**
 * Returns diagnostics for a failed test. The fixtures of `peerster/vitest` call this function automatically.
 *
 * @param subject - A network that is still running, or a node from `startNode`.
 * @param testName - If set, a network's trace is written to a new temporary directory, as a text file and as a Lamport
 *   diagram. The files are named after the test, and the result contains both paths.
 * @param testError - The text of the test's error, with which the diagram ends.
 * @returns The recent output of a node, or a network's timeline followed by its engine and seed.
 * @throws {PeersterError} If the node or the server is down or does not respond within 10 seconds.
 */
export async function describeFailure(
  subject: Network | (Node & { readonly program: Program }),
  testName?: string,
  testError = '',
): Promise<string> {
  if (subject instanceof Network) return describeNetwork(subject, testName, toReportText(testError, MAX_ERROR_LENGTH));
  const { name } = await subject.info({ signal: AbortSignal.timeout(TIMEOUT_MS) });
  const lines = subject.program.output.filter((line) => !ROUTINE_LINE.test(line) && !STARTUP_LINE.test(line));
  return formatOutput(name, lines.slice(-MAX_LINES_SHOWN)).join('\n');
}

async function describeNetwork(network: Network, testName: string | undefined, testError: string): Promise<string> {
  const options = { signal: AbortSignal.timeout(TIMEOUT_MS) };
  const { text } = await network.rpc.getFailureReport({ network: network.name }, options);
  const { network: summary } = await network.info(options);
  const engine = networkEngineToJSON(summary?.engine ?? NetworkEngine.NETWORK_ENGINE_UNSPECIFIED)
    .replace('NETWORK_ENGINE_', '')
    .toLowerCase();
  const files = testName === undefined ? [] : await writeTrace(network, testName, testError, options);
  const advice = `to reproduce, create the network with { engine: '${engine}', seed: ${summary?.seed} }`;
  return [text, ...files, advice].join('\n');
}

/** Returns a line for each file, with its path or the reason why it is missing. */
function writeTrace(
  network: Network,
  testName: string,
  testError: string,
  options: CallOptions,
): Promise<readonly string[]> {
  const directory = mkdtemp(join(tmpdir(), 'peerster-trace-'));
  const name = `${testName.replaceAll(/\W/g, '_').slice(0, 60)}-seed-${network.seed}`;
  const write = async (label: string, extension: string, format: FailureReportFormat): Promise<string> => {
    try {
      const path = join(await directory, `${name}.${extension}`);
      const { text } = await network.rpc.getFailureReport({ network: network.name, format, testError }, options);
      await writeFile(path, text);
      return `${label}: ${path}`;
    } catch (error) {
      return `cannot write the ${label}: ${(error as Error).message}`;
    }
  };
  return Promise.all([
    write('trace', 'txt', FailureReportFormat.FAILURE_REPORT_FORMAT_TRACE),
    write('diagram', 'svg', FailureReportFormat.FAILURE_REPORT_FORMAT_DIAGRAM),
  ]);
}

function formatOutput(name: string, lines: readonly string[]): readonly string[] {
  return lines.length === 0 ? [] : [`last output of ${name}:`, ...lines.map((line) => `  ${line}`)];
}
