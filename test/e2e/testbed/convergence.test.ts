// Tests that AwaitConverged also waits for the private messages of nodes in other processes.

import { expect, onTestFinished, test } from 'vitest';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import { NetworkEngine } from '../../../src/gen/peerster/v1alpha/network.js';
import { connectToRegistry } from '../../../src/testbed/server/in-process-connection.js';
import { NetworkRegistry } from '../../../src/testbed/server/network-registry.js';

test('a process that restarts after convergence receives no private message again', async () => {
  const server = connectToRegistry(new NetworkRegistry(undefined, ['processes']));
  onTestFinished(() => server.close());
  const { networks } = server;
  const [sender, recipient] = [server.node({ node: 'n1' }), server.node({ node: 'n2' })];
  const shape = { $case: 'topology', value: { name: 'line', nodes: 2 } } as const;
  await networks.createNetwork({ engine: NetworkEngine.NETWORK_ENGINE_PROCESSES, shape, storage: true });
  await sender.sendMessage({ text: 'first', destination: 'n2' });
  await networks.awaitConverged({});

  // The confirmation takes much longer than the message.
  const kind = { $case: 'delay', value: { distribution: { $case: 'constant', value: toDuration(900) } } } as const;
  const selection = { senders: { names: ['n2'] }, receivers: { names: ['n1'] }, oneWay: true };
  await networks.addFaults({ faults: [{ kind, selection }] });
  await sender.sendMessage({ text: 'second', destination: 'n2' });
  await networks.awaitConverged({});
  expect((await sender.getNode({})).node?.unconfirmedPrivateMessages).toBeUndefined();
  await networks.restartNodes({ nodes: { names: ['n2'] } });
  await networks.awaitConverged({});
  expect((await recipient.listMessages({})).messages.map(({ text }) => text)).toEqual(['first', 'second']);

  await networks.crashNodes({ nodes: { names: ['n2'] } });
  await sender.sendMessage({ text: 'third', destination: 'n2' });
  await networks.awaitConverged({});
  expect((await sender.getNode({})).node?.unconfirmedPrivateMessages?.destinations).toEqual(['n2']);
});
