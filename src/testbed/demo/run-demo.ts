// Runs the demo of `peerster network up`: runs the script, and shows the deliveries and the commands to try next.

import { connectToServer } from '../../../clients/typescript/src/connect.js';
import { PeersterError } from '../../../clients/typescript/src/errors.js';
import { Node } from '../../../clients/typescript/src/node.js';
import { MessageKind } from '../../gen/peerster/v1/node.js';
import { whenAborted } from '../../system/when-aborted.js';
import { DeliveryBoard } from '../report/terminal/board.js';
import type { Display } from '../report/terminal/display.js';
import { formatCommandHints } from './command-hints.js';
import { type Demo, type DemoOptions, FULL_SPEED, NORMAL_PACE, NotConvergedError, runDemoScript } from './script.js';

/**
 * Runs the demo on a started network. Returns when the script of a single demo ends, when the signal is aborted, or when
 * no nodes remain.
 */
export async function runDemo(options: DemoOptions): Promise<void> {
  const { network, server, signal: stop } = options;
  const { names } = network.engine;
  const startedAt = performance.now();
  const clock = () => performance.now() - startedAt;
  const board = new DeliveryBoard(names);
  const display = options.openDisplay(board, clock);
  const connection = connectToServer(server.address);
  const noneLeft = new AbortController();
  const stopObserving = network.engine.observe({
    onNodeChange: () => names.every((_, node) => network.engine.state(node) === 'removed') && noneLeft.abort(),
  });
  const finished = new AbortController();
  const signal = AbortSignal.any([finished.signal, stop]);
  const pace = options.isOnce ? FULL_SPEED : NORMAL_PACE;
  try {
    const watching = watchDeliveries(
      Node.fromConnection(connection, { node: '*' }),
      board,
      clock,
      (node, row) => display.onDelivery(node, row),
      signal,
    );
    const watched = Promise.race([watching, whenAborted(noneLeft.signal)]).then(() => !signal.aborted);
    const running = runDemoAndWait({ ...options, connection, display, board, pace, signal }).then(() => false);
    const areNodesGone = await Promise.race([watched, running]);
    finished.abort();
    await running.catch(() => undefined); // Wait for the demo so that its output cannot follow the final line.
    if (areNodesGone) display.explain('No nodes remain: they were all removed, or the network was deleted.');
  } catch (error) {
    if (!stop.aborted) throw error;
  } finally {
    finished.abort();
    stopObserving();
    await connection.close();
    display.close();
  }
}

/** Runs the demo script and prints example commands, then waits for the stop signal unless `isOnce` is set. */
async function runDemoAndWait(demo: Demo): Promise<void> {
  const { isOnce, network, server, display, notes, program, signal } = demo;
  const pageHint = ` Open the web UI to watch and inject faults: ${server.pageUrl}`;
  if (!isOnce) display.showCommands([pageHint, ...notes.map((note) => ` ${note}`)]);
  try {
    await runDemoScript(demo);
  } catch (error) {
    if (!(error instanceof NotConvergedError) || isOnce) throw error;
    display.explain(`${error.message}. The nodes will keep retrying.`);
  }
  if (isOnce) return;
  const { engine } = network;
  const nodes = engine.names.map((name, node) => ({ name, uiAddress: engine.uiAddress(node) }));
  display.showCommands([pageHint, ...formatCommandHints(nodes, server.address, program)]);
  await whenAborted(signal);
}

/**
 * Updates the delivery board whenever a node accepts a rumor, until `signal` is aborted or the network is deleted. The
 * nodes are watched through the public gRPC API.
 */
export async function watchDeliveries(
  nodes: Node,
  board: DeliveryBoard,
  clock: () => number,
  onDelivery: Display['onDelivery'],
  signal: AbortSignal,
): Promise<void> {
  const filter = { kind: MessageKind.MESSAGE_KIND_RUMOR };
  try {
    for await (const message of nodes.watch({ from: 'beginning', filter, signal, advanceTime: false })) {
      const node = board.names.indexOf(message.node);
      // Ignore nodes that were added after the demo started.
      const row = node < 0 || message.kind !== filter.kind ? undefined : board.record(node, message, clock());
      if (row !== undefined) onDelivery(node, row);
    }
  } catch (error) {
    if (!(error instanceof PeersterError) || error.reason !== 'UNKNOWN_NETWORK') throw error;
  }
}
