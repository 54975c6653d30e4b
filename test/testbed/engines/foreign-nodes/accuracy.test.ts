// Tests the accuracy of the node state that is inferred from traffic.

import { expect, test } from 'vitest';
import { Random } from '../../../../src/core/protocol/random.js';
import type { Engine } from '../../../../src/testbed/engines/engine.js';
import { ExternalNodeRecord } from '../../../../src/testbed/engines/foreign-nodes/external-node.js';
import type { InferredState } from '../../../../src/testbed/engines/foreign-nodes/inferred-state.js';
import { TrafficInference } from '../../../../src/testbed/engines/foreign-nodes/traffic-inference.js';
import { LocalEngine } from '../../../../src/testbed/engines/local/local-engine.js';
import { NetworkObservers } from '../../../../src/testbed/engines/network-observer.js';
import type { EngineOptions } from '../../../../src/testbed/engines/options.js';
import type { SocketEngine } from '../../../../src/testbed/engines/sockets/socket-engine.js';
import { ActiveFaults } from '../../../../src/testbed/scenario/faults/active-faults.js';
import { COURSE_MODE, openTestEngine, TIMEOUT_MS, withShortPeriods } from '../test-engine.js';

/** A node's acceptance of a rumor. */
interface Acceptance {
  readonly node: number;
  readonly origin: string;
  readonly id: number;
}

/** The acceptances that nodes report themselves, and the acceptances inferred from the proxy's traffic. */
interface AcceptanceReports {
  readonly reported: Acceptance[];
  readonly inferred: Acceptance[];
  readonly states: readonly InferredState[];
}

/**
 * Starts collecting the reported and inferred acceptances of all current nodes. Call this function before publishing.
 */
function observeAcceptance(engine: Engine): AcceptanceReports {
  const network = engine as SocketEngine;
  const reported: Acceptance[] = [];
  const inferred: Acceptance[] = [];
  network.observe({ onAccepted: (_at, node, origin, id) => reported.push({ node, origin, id }) });
  const observers = new NetworkObservers();
  observers.add({ onAccepted: (_at, node, origin, id) => inferred.push({ node, origin, id }) });
  const inference = new TrafficInference(network, { addressOf: () => undefined }, observers);
  network.traffic.observePackets(inference);
  return {
    reported,
    inferred,
    states: network.names.map((_, node) => inference.inferState(node, new ExternalNodeRecord(false, []))),
  };
}

/** Groups the accepted IDs by node and origin, preserving their order. */
function idsByOrigin(all: readonly Acceptance[]): ReadonlyMap<string, readonly number[]> {
  const found = new Map<string, number[]>();
  for (const { node, origin, id } of all) {
    const key = `${node} ${origin}`;
    found.set(key, [...(found.get(key) ?? []), id]);
  }
  return found;
}

test("the deliveries inferred from traffic match the nodes' own reports despite packet loss, duplication and delay", {
  tags: ['slow'],
}, async () => {
  const names = ['n0', 'n1', 'n2', 'n3', 'n4'];
  const faults = new ActiveFaults(new Random(7).fork('faults'), names, [
    { on: { links: 'all' }, fault: { kind: 'loss', probability: 0.2 } },
    { on: { links: 'all' }, fault: { kind: 'duplication', probability: 0.1 } },
    { on: { links: 'all' }, fault: { kind: 'delay', distribution: 'uniform', min: 0, max: 20 } },
  ]);
  const network = await openTestEngine((options: EngineOptions) => LocalEngine.open(withShortPeriods(options)), {
    ...COURSE_MODE,
    nodes: 5,
    behavior: faults,
  });
  const { reported, inferred, states } = observeAcceptance(network);
  for (let round = 0; round < 5; round++)
    for (const [node, name] of names.entries()) await network.publish(node, `${round} of ${name}`);
  expect(await network.time.until(() => Math.min(reported.length, inferred.length) >= 5 * 5 * 5, TIMEOUT_MS)).toBe(
    true,
  );
  expect(idsByOrigin(inferred)).toEqual(idsByOrigin(reported));
  for (const [node, state] of states.entries())
    for (const name of names) expect(state.nextId(name)).toBe(network.nextId(node, name));
});
