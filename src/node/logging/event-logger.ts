import { formatAddress } from '../../core/protocol/address.js';
import type { EventKind, NodeEvent } from '../../core/protocol/events.js';
import { escapeName } from '../../core/protocol/names.js';
import type { LogFacts } from './log-options.js';
import type { Logger } from './logger.js';

/** The kinds of events that are logged at the logger's level. Of the packet path only what is dropped: a forged rumor is worth a warning. */
export function loggedKinds(logger: Logger): ReadonlySet<EventKind> {
  const kinds: EventKind[] = ['collision', 'name-conflict', 'forked', 'download-failed', 'dropped'];
  if (logger.isEnabled('info')) kinds.push('peer-discovered', 'peer-removed');
  return new Set(kinds);
}

/** Returns the listener that logs these events. */
export function createEventLogger(logger: Logger, now = (): number => performance.now()): (event: NodeEvent) => void {
  const counts = { collision: 0, 'name-conflict': 0 };
  const refusals = new RefusalWarnings(logger, now);
  return (event) => {
    if (event.kind === 'peer-discovered') logger.log('info', 'discovered a peer', { peer: formatAddress(event.peer) });
    else if (event.kind === 'peer-removed') logger.log('info', 'removed a peer', { peer: formatAddress(event.peer) });
    else if (event.kind === 'dropped') {
      refusals.add(event);
      if (logger.isEnabled('debug')) logger.log('debug', 'dropped a datagram', dropFacts(event));
    } else if (event.kind === 'forked') logger.log('warn', forkWarning(event), { peer: formatAddress(event.from) });
    else if (event.kind === 'download-failed') logger.log('warn', event.message, { metahash: event.metahash });
    // The 1st, 2nd, 4th, 8th, …: their sender must not be able to fill the log.
    else if ((event.kind === 'collision' || event.kind === 'name-conflict') && isPowerOfTwo(++counts[event.kind]))
      logger.log('warn', WARNINGS[event.kind], rumorFacts(event, counts[event.kind]));
  };
}

/** Warns of rumors that came without a valid signature: once a minute for each origin, because whoever forges them must not be able to fill the log. */
class RefusalWarnings {
  private readonly warnedAt = new Map<string, number>();

  constructor(
    private readonly logger: Logger,
    private readonly now: () => number,
  ) {}

  add({ rumor, reason, from }: NodeEvent & { kind: 'dropped' }): void {
    if (rumor === undefined || reason === 'forked') return; // that has a warning of its own
    if (reason === 'unsigned' && rumor.text === '') return; // honest nodes send these (K10 in docs/protocol.md)
    const now = this.now();
    if (now - (this.warnedAt.get(rumor.origin) ?? Number.NEGATIVE_INFINITY) < MINUTE) return;
    if (this.warnedAt.size >= MOST_WARNED) this.warnedAt.clear();
    this.warnedAt.set(rumor.origin, now);
    this.logger.log('warn', refusalWarning(rumor.origin), { reason, id: rumor.id, peer: formatAddress(from) });
  }
}

const MINUTE = 60_000;
/** Anybody can invent names. */
const MOST_WARNED = 1_024;

function refusalWarning(origin: string): string {
  return `dropping messages from "${escapeName(origin)}" that have no valid signature: the messages are forged, the origin signs with a different key or does not sign, or the origin is missing from -trusted-keys`;
}

const WARNINGS = {
  collision: 'received a rumor with the same origin and ID as a stored rumor but different text; keeping the first',
  'name-conflict':
    "another node is publishing under this node's name, or messages from an earlier run arrived late; give each node a unique -name",
};

function forkWarning({ rumor: { origin, id } }: NodeEvent & { kind: 'forked' }): string {
  return `"${escapeName(origin)}" signed two different messages with ID ${id}: the origin is equivocating or its key is compromised; keeping the first message`;
}

function rumorFacts({ rumor, from }: NodeEvent & { kind: 'collision' | 'name-conflict' }, count: number): LogFacts {
  return { origin: rumor.origin, id: rumor.id, peer: formatAddress(from), count };
}

function dropFacts({ reason, from, bytes }: NodeEvent & { kind: 'dropped' }): LogFacts {
  return { reason, peer: formatAddress(from), bytes };
}

function isPowerOfTwo(n: number): boolean {
  return (n & (n - 1)) === 0;
}
