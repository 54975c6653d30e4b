// The script of the demo.
//
// The demo publishes messages, partitions the network, publishes on both sides and heals the partition. After each
// phase, it waits until the messages have been delivered. Users can control the network through the API at any time, so
// the demo must tolerate crashed or removed nodes and a partition that heals early.

import { setTimeout } from 'node:timers/promises';
import type { ServerConnection } from '../../../clients/typescript/src/connect.js';
import type { Random } from '../../core/protocol/random.js';
import type { DeliveryBoard, RumorRow } from '../report/terminal/board.js';
import type { Display } from '../report/terminal/display.js';
import type { ScenarioRunner } from '../runner/scenario-runner.js';
import { formatNames } from '../scenario/node-patterns.js';
import type { NetworkServer } from '../server/serve-networks.js';
import type { DemoDescription } from './description.js';

/** The started network that a demo runs on, and the way in which the demo is shown. */
export interface DemoOptions {
  /** Whether the demo runs at full speed and then ends. */
  readonly isOnce: boolean;
  /** Time limit for a message to reach all nodes. */
  readonly timeoutSeconds: number;
  /** Whether the nodes choose their own neighbors. */
  readonly isSelfOrganizing: boolean;
  readonly strategy: string | undefined;
  readonly network: ScenarioRunner;
  readonly server: NetworkServer;
  /** The side of the partition, 0 or 1, for each node. */
  readonly sides: readonly number[];
  readonly random: Random;
  readonly description: DemoDescription;
  /** Lines to show below the address of the web UI while the script runs. */
  readonly notes: readonly string[];
  /** The command that starts this program, for the example commands. */
  readonly program: string;
  readonly openDisplay: (board: DeliveryBoard, clock: () => number) => Display;
  readonly signal: AbortSignal;
}

/** The state of a running demo. */
export interface Demo extends DemoOptions {
  /** Connection through which the demo publishes messages, as any other client would. */
  readonly connection: ServerConnection;
  readonly display: Display;
  readonly board: DeliveryBoard;
  readonly pace: typeof NORMAL_PACE;
}

/**
 * Pace of the demo for a human viewer: the pauses, in milliseconds, and the number of messages before, during and after
 * the partition.
 */
export const NORMAL_PACE = {
  messageIntervalMs: 1_000,
  readingTimeMs: 2_000,
  messagesBefore: 6,
  messagesDuring: 6,
  messagesAfter: 2,
};

export const FULL_SPEED: typeof NORMAL_PACE = {
  messageIntervalMs: 0,
  readingTimeMs: 0,
  messagesBefore: 4,
  messagesDuring: 4,
  messagesAfter: 0,
};

/** Thrown if rumors are not delivered before the timeout. The message lists the nodes that are missing them. */
export class NotConvergedError extends Error {}

/**
 * Runs all phases of the demo. Throws NotConvergedError on a delivery timeout, and rejects if the demo's signal is
 * aborted.
 */
export async function runDemoScript(demo: Demo): Promise<void> {
  const { display, strategy, pace } = demo;
  const allNodes = demo.board.names.map((_, node) => node);
  display.explain(
    `${demo.description.sentence}. Each node ${demo.isSelfOrganizing ? 'chooses its own' : 'knows only its'} neighbors. A client publishes messages on random nodes.`,
  );
  await pauseToRead(demo);
  // Wait until all nodes have joined the cluster. A node that was still joining when the demo partitions the network
  // could not reach the other nodes on its side.
  await waitUntil(() => demo.network.members?.isAccurate !== false, demo.timeoutSeconds * 1_000, demo.signal);
  await sendMessages(demo, 0, pace.messagesBefore, () => allNodes);
  await waitForDelivery(demo, allNodes, () => true);
  await runPartitionPhase(demo);
  const result = strategy === 'simple' ? 'simple messages cannot be tracked' : 'every message reached every node';
  display.explain(`Demo complete: ${result}.`);
}

async function runPartitionPhase(demo: Demo): Promise<void> {
  const { display, pace, sides } = demo;
  const { names } = demo.board;
  const allNodes = names.map((_, node) => node);
  const halves = [0, 1].map((side) => allNodes.filter((node) => sides[node] === side)) as [number[], number[]];
  const heal = partitionNetwork(demo, halves);
  display.setPartition(sides);
  display.explain(
    `The network is partitioned: ${formatSides(names, halves)} cannot reach each other. Both sides keep publishing messages.`,
  );
  try {
    await pauseToRead(demo);
    await sendMessages(demo, pace.messagesBefore, pace.messagesDuring, (n) => halves[n % 2] as number[]);
    for (const half of halves)
      await waitForDelivery(demo, half, ({ origin }) => half.some((node) => names[node] === origin));
    await pauseToRead(demo);
  } finally {
    heal();
  }
  await waitForDelivery(demo, allNodes, () => true);
  await sendMessages(demo, pace.messagesBefore + pace.messagesDuring, pace.messagesAfter, () => allNodes);
  await waitForDelivery(demo, allNodes, () => true);
}

/**
 * Partitions the two halves from each other. Nodes that are added later form a third group. Returns a function that heals
 * the partition, unless a client has already healed it.
 */
function partitionNetwork(
  { network: { faults }, board, display, signal }: Demo,
  halves: readonly (readonly number[])[],
): () => void {
  const groups = halves.map((half) => half.map((node) => board.names[node] as string));
  const id = faults.add({ on: { links: 'across', groups: [...groups, ['*']] }, fault: { kind: 'linkFailure' } });
  const stopListening = faults.onChange((changed) => {
    if (changed.id !== id) return;
    stopListening();
    display.setPartition(undefined);
    if (!signal.aborted)
      display.explain(
        'The partition has healed. Neighbors compare version vectors and exchange the messages they missed.',
      );
  });
  return () => {
    if (faults.isActive(id)) faults.remove(id);
  };
}

/** Describes the two sides by node names if they fit on one line, and by size otherwise. */
function formatSides(names: readonly string[], halves: readonly [number[], number[]]): string {
  const [first, second] = halves.map((half) => formatNodeRanges(names, half));
  const listed = `${first} and ${second}`;
  return listed.length <= 60 ? listed : `groups of ${halves[0].length} and ${halves[1].length} nodes`;
}

/**
 * Publishes `count` messages, starting with message number `first`. Message `n` is published on a running node that is
 * chosen at random from `candidates(n)`.
 */
async function sendMessages(
  demo: Demo,
  first: number,
  count: number,
  candidates: (n: number) => readonly number[],
): Promise<void> {
  for (let n = first; n < first + count; n++) {
    const nodes = candidates(n).filter((node) => isUp(demo, node));
    const node = nodes[demo.random.below(Math.max(1, nodes.length))];
    if (node !== undefined) await sendUnlessDown(demo, node, DEMO_MESSAGES[n % DEMO_MESSAGES.length] as string);
    await pause(demo.pace.messageIntervalMs, demo.signal);
  }
}

/** Publishes a message on a node, ignoring the error if the node has gone down in the meantime. */
async function sendUnlessDown(demo: Demo, node: number, text: string): Promise<void> {
  const { connection, board, signal } = demo;
  const client = connection.node({ node: board.names[node] });
  await client.sendMessage({ text }, { signal }).catch((error: unknown) => {
    if (isUp(demo, node)) throw error;
  });
}

/** Reports whether a node is running. Clients can crash, pause or remove nodes during the demo. */
function isUp({ network: { engine } }: Demo, node: number): boolean {
  return engine.state(node) === 'up';
}

/** Waits until every running node in `nodes` has all rumors that match `isExpected`. */
async function waitForDelivery(
  demo: Demo,
  nodes: readonly number[],
  isExpected: (row: RumorRow) => boolean,
): Promise<void> {
  const { board } = demo;
  const missing = () =>
    nodes
      .filter((node) => isUp(demo, node))
      .flatMap((node) =>
        board.rows.filter((row) => isExpected(row) && row.receivedAt[node] === undefined).map((row) => ({ node, row })),
      );
  if (await waitUntil(() => missing().length === 0, demo.timeoutSeconds * 1_000, demo.signal)) return;
  const all = missing().map(({ node, row }) => `${board.names[node]} is missing ${row.label}`);
  throw new NotConvergedError(
    `timed out after ${demo.timeoutSeconds} s waiting for messages to reach all nodes: ${formatNames(all)}`,
  );
}

function pauseToRead(demo: Demo): Promise<void> {
  return pause(demo.pace.readingTimeMs, demo.signal);
}

async function pause(ms: number, signal: AbortSignal): Promise<void> {
  if (ms > 0) await setTimeout(ms, undefined, { signal });
}

/** Formats node names with consecutive nodes collapsed into ranges, for example `n1 to n5, n9`. */
export function formatNodeRanges(names: readonly string[], nodes: readonly number[]): string {
  const ranges: number[][] = [];
  for (const node of nodes) {
    const run = ranges.at(-1);
    if (run !== undefined && run.at(-1) === node - 1) run.push(node);
    else ranges.push([node]);
  }
  return ranges
    .map((run) =>
      run.length === 1 ? names[run[0] as number] : `${names[run[0] as number]} to ${names[run.at(-1) as number]}`,
    )
    .join(', ');
}

/** Messages that the demo publishes. They are short enough for a narrow terminal. */
const DEMO_MESSAGES = [
  'hello, anyone there?',
  'I heard it from a friend',
  'tell your neighbors',
  'a rumor needs no leader',
  'pass it on',
  'old news travels too',
  'no node knows them all',
  'word gets around',
  'did you hear that?',
  'keep it moving',
  'it only takes two',
  'now everyone knows',
] as const;

/** Interval at which `waitUntil` checks its condition. */
const POLL_INTERVAL_MS = 10;

/** Polls a condition and reports whether it became true within `ms` milliseconds. Rejects if `signal` is aborted. */
export async function waitUntil(condition: () => boolean, ms: number, signal: AbortSignal): Promise<boolean> {
  const end = performance.now() + ms;
  while (!condition() && performance.now() < end) await setTimeout(POLL_INTERVAL_MS, undefined, { signal });
  signal.throwIfAborted();
  return condition();
}
