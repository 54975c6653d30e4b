// Checks that no node makes up a route rumor, which would hide a message without a gap.
//
// Every route rumor that a node receives must have been issued by its origin. In the course mode, it may also be the
// placeholder for an ID that its origin has lost. The swarm has no course nodes, so no other placeholder is allowed.

import type { EmulatedEngine } from '../../../src/testbed/engines/emulated/emulated-engine.js';
import type { Report } from './report.js';

export class RouteRumorChecker {
  /** The origin and the ID of each route rumor that may exist. */
  private readonly allowed = new Set<string>();

  constructor(
    private readonly network: EmulatedEngine,
    report: Report,
  ) {
    network.observe({
      wants: (kind) => kind === 'rumor',
      onEvent: (_at, node, event) => {
        if (event.kind !== 'rumor' || event.rumor.kind !== 'routeRumor') return;
        const key = `${event.rumor.origin} ${event.rumor.id}`;
        report.count('a route rumor was issued by its origin');
        if (!this.allowed.has(key)) report.fail('route rumors', `n${node} received the made-up route rumor ${key}`);
      },
    });
  }

  /** Records the route rumors that a new instance of a node issues. No event reports them. */
  onStarted(node: number): void {
    const { name, origin, settings, isSettled } = this.network.node(node);
    const { rumors } = this.network.node(node)['parts'];
    const allow = (id: number): void => void this.allowed.add(`${origin} ${id}`);
    const allowLostIds = (): void => {
      if (origin !== name) return;
      for (const { from, to } of rumors.lostOwnIds) for (let id = from; id < to; id++) allow(id);
    };
    // The constructor has already issued the first route rumor.
    if (settings.routeRumorInterval > 0 && isSettled) allow(rumors.nextIdOf(origin) - 1);
    allowLostIds();
    const issue = rumors.issue.bind(rumors);
    rumors.issue = (...args) => {
      const batch = issue(...args);
      for (const { kind, id } of batch) if (kind === 'routeRumor') allow(id);
      allowLostIds();
      return batch;
    };
  }
}
