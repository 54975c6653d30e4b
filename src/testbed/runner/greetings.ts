// Decides when an emulated run can do without greetings.
//
// A greeting is the empty Status that a node sends to its first peers at startup (`startupStatusPeers`). It ends the
// receiver's ID recovery early, lets a restarted node catch up and announces the sender's capabilities. In a large run
// with one rumor, greetings are half of all datagrams and none of those effects matters.

import { settings } from '../../core/protocol/settings.js';
import type { Scenario } from '../scenario/scenario.js';

/** Smallest network whose greetings are skipped. Smaller runs are fast, and stay comparable across engines. */
export const MIN_NODES_WITHOUT_GREETINGS = 10_000;

/**
 * Returns whether greetings cannot influence how a scenario's rumors spread. All of the following must hold:
 *
 * - Every node is built in and uses mongering with the same settings. Trees need the peers' capabilities from the
 *   start, whereas mongering needs them only to widen the send window.
 * - One message is published, so no send window fills.
 * - No node restarts or has a log, so there is nothing to recover.
 * - ID recovery times out during the warm-up, so the publisher does not have to wait.
 * - The scenario does not set `startupStatusPeers` itself.
 *
 * Without greetings, links draw different delays from the same distribution and simultaneous datagrams may be ordered
 * differently, as with another seed.
 */
export function canSkipGreetings(scenario: Scenario, strategies: readonly string[]): boolean {
  const { nodes, overrides, programs, workload, timeline, churn } = scenario;
  const [only] = workload;
  const isUniform =
    strategies.every((name) => name === 'mongering') &&
    overrides.length + programs.length === 0 &&
    nodes.every((node) => node.settings === undefined && node.program === undefined);
  const hasOneMessage =
    workload.length === 1 && only?.messages === 1 && (only.from === 'any' || only.from.length === 1);
  const isStatic =
    timeline.length + churn.length === 0 && scenario.mobility === undefined && scenario.storage === undefined;
  const { idRecoveryTimeout, routeRumorInterval } = settings(scenario.settings);
  return (
    isUniform &&
    hasOneMessage &&
    isStatic &&
    routeRumorInterval === 0 &&
    scenario.warmUp >= idRecoveryTimeout &&
    scenario.settings.startupStatusPeers === undefined
  );
}
