/**
 * `peerster/vitest`: Vitest fixtures that start nodes and networks.
 *
 * @packageDocumentation
 */

import { test as baseTest, type TestAPI, type TestContext } from 'vitest';
import type { Network } from '../network.js';
import type { Node } from '../node.js';
import { describeFailure } from './describe-failure.js';
import { type Started, startNetwork, startNode } from './start.js';

const MAX_FALLBACK_LINES = 10;

/** The fixtures that {@link test} provides. */
export interface PeersterFixtures {
  /** Starts a standalone node that is stopped after the test. See `startNode` in `peerster/testing`. */
  readonly startNode: typeof startNode;
  /** Starts a network that is stopped after the test. See `startNetwork` in `peerster/testing`. */
  readonly startNetwork: typeof startNetwork;
}

/**
 * Vitest's `test`, extended with the fixtures `startNode` and `startNetwork`.
 *
 * If a test fails, the fixtures append the output of `describeFailure` to its error before they stop the nodes. Do not
 * close the nodes yourself, for example with `await using`, or these diagnostics are lost.
 *
 * @example
 * ```ts
 * test('delivers a rumor around a ring', async ({ startNetwork }) => {
 *   const network = await startNetwork({ topology: 'ring', nodes: 5 });
 *   await network.node('n3').awaitMessage(await network.node('n1').send('hello'));
 * });
 * ```
 */
export const test: TestAPI<PeersterFixtures> = baseTest.extend<PeersterFixtures>({
  // Vitest parses the destructuring pattern to find each fixture's dependencies.
  startNode: async ({ task }, use) => provideFixture(task, startNode, use),
  startNetwork: async ({ task }, use) => provideFixture(task, startNetwork, use),
});

/**
 * Provides `start` to a test. After the test, reports diagnostics if it failed and closes everything that it started.
 */
async function provideFixture<Arguments extends unknown[], Client extends Started<Node | Network>>(
  task: TestContext['task'],
  start: (...args: Arguments) => Promise<Client>,
  use: (start: (...args: Arguments) => Promise<Client>) => Promise<void>,
): Promise<void> {
  const clients: Client[] = [];
  await use(async (...args) => {
    const client = await start(...args);
    clients.push(client);
    return client;
  });
  const error = task.result?.state === 'fail' ? task.result.errors?.at(-1) : undefined;
  if (error !== undefined)
    for (const client of clients)
      appendToError(error, await describeFailure(client).catch((cause: Error) => describeUnreachable(client, cause)));
  await Promise.all(clients.map((client) => client.close()));
}

/**
 * Appends text to both the message and the stack. Terminal reporters print the message, and JSON reporters the stack.
 */
function appendToError(error: Pick<Error, 'message' | 'stack'>, text: string): void {
  const { message } = error;
  error.message = `${message}\n\n${text}`;
  if (error.stack !== undefined) error.stack = error.stack.replace(message, () => error.message);
}

/** Returns the last output of a process that has exited or does not respond. */
function describeUnreachable({ program }: Started<Node | Network>, { message }: Error): string {
  return [`cannot collect diagnostics: ${message}`, ...program.output.slice(-MAX_FALLBACK_LINES)].join('\n  ');
}
