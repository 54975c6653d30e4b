import { settings } from '../../../../src/core/protocol/settings.js';
import type { DetectedViolation } from '../../../../src/testbed/checker/traffic/checker-state.js';
import { TrafficChecker } from '../../../../src/testbed/checker/traffic/traffic-checker.js';
import { TrafficDecoder } from '../../../../src/testbed/engines/foreign-nodes/traffic-inference.js';
import type { MemoryNetwork } from '../../../support/memory-network.js';

/** Interval between checks for missed deadlines, in milliseconds. */
const CHECK_INTERVAL_MS = 50;

/** Attaches a traffic checker to all links of an in-memory network. Call this function before adding any nodes. */
export function attachChecker(network: MemoryNetwork): TrafficChecker {
  const checker = new TrafficChecker({
    usesMongering: true,
    usesStatusExchange: true,
    nameOf: (node) => `n${node}`,
    settingsOf: () => ({ ...settings({}, network.mode), gossips: true }),
  });
  const decoder = new TrafficDecoder((name) => /^n\d+$/.test(name));
  decoder.add(checker);
  const [send, attach] = [network.send.bind(network), network.attach.bind(network)];
  network.send = (bytes, from, to) => {
    decoder.sent(network.now, from.index, to.index, bytes);
    send(bytes, from, to);
  };
  network.attach = (at, receiver) =>
    attach(at, (bytes, from) => {
      decoder.arrived(network.now, from.index, at.index, bytes, bytes, false);
      receiver(bytes, from);
    });
  const checkOverdue = () => {
    checker.tick(network.now);
    network.queue.put(network.now + CHECK_INTERVAL_MS, checkOverdue);
  };
  checkOverdue();
  return checker;
}

/** Formats each violation as one line, for use in test failure messages. */
export function formatViolations(violations: readonly DetectedViolation[]): string[] {
  return violations.map(
    ({ requirement, node, at, description: what, count: times }) =>
      `${requirement}: n${node} ${what} (at ${Math.round(at)} ms, ${times} times)`,
  );
}
