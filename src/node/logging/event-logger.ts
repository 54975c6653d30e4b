// Turns node events into diagnostic log entries. Warnings about dropped or colliding rumors are rate-limited, because a
// remote node could otherwise use them to flood the log.

import { formatAddress } from '../../core/protocol/address.js';
import { nodeNameOf, splitOrigin } from '../../core/protocol/epoch.js';
import type { EventKind, NodeEvent } from '../../core/protocol/events.js';
import { escapeName } from '../../core/protocol/names.js';
import type { LogFields } from './log-options.js';
import { LogThrottle } from './log-throttle.js';
import type { Logger } from './logger.js';

/**
 * Returns the event kinds to subscribe to at the logger's level. Events for dropped packets are included at every
 * level, because they reveal forged rumors, which are logged as warnings.
 */
export function loggedEventKinds(logger: Logger): ReadonlySet<EventKind> {
  const kinds: EventKind[] = [
    'collision',
    'name-conflict',
    'forked',
    'download-failed',
    'dropped',
    'route-repair',
    'gap',
  ];
  if (logger.isEnabled('info')) kinds.push('peer-discovered', 'peer-removed');
  return new Set(kinds);
}

/** Returns an event listener that logs the event kinds from `loggedEventKinds`. */
export function createEventLogger(logger: Logger, now = (): number => performance.now()): (event: NodeEvent) => void {
  const counts = { collision: 0, 'name-conflict': 0, undelivered: 0 };
  const throttle = new LogThrottle(Object.keys(counts).length, now);
  /** Counts an occurrence, and returns whether to log it. Each log entry reports the total so far. */
  const countAndAllow = (kind: keyof typeof counts): boolean => {
    counts[kind]++;
    return throttle.allows(kind);
  };
  const signatureWarnings = new LogThrottle(MAX_LOGGED_ORIGINS, now);
  // Each reason has its own limit, so that the expected gaps of a join cannot hide the loss of messages.
  const gapWarnings = {
    unavailable: new LogThrottle(MAX_LOGGED_ORIGINS, now),
    declined: new LogThrottle(MAX_LOGGED_ORIGINS, now),
  };
  return (event) => {
    if (event.kind === 'peer-discovered') logger.log('info', 'discovered a peer', { peer: formatAddress(event.peer) });
    else if (event.kind === 'peer-removed') logger.log('info', 'removed a peer', { peer: formatAddress(event.peer) });
    else if (event.kind === 'dropped') {
      warnAboutSignature(event, logger, signatureWarnings);
      if (logger.isEnabled('debug')) logger.log('debug', 'dropped a datagram', dropFields(event));
    } else if (event.kind === 'forked') logger.log('warn', forkWarning(event), { peer: formatAddress(event.from) });
    else if (event.kind === 'gap') {
      const { origin, firstId, lastId, reason } = event;
      const level = reason === 'declined' ? 'info' : 'warn';
      if (gapWarnings[reason].allows(origin))
        logger.log(level, GAP_MESSAGES[reason], { ...splitOrigin(origin), firstId, lastId });
    } else if (event.kind === 'download-failed') logger.log('warn', event.message, { metahash: event.metahash });
    else if (event.kind === 'route-repair') {
      const { destination, step } = event;
      if (step !== 'undelivered') logger.log('debug', 'route repair', { destination, step });
      else if (countAndAllow('undelivered'))
        logger.log('warn', 'gave up on a private message: the destination did not acknowledge it', {
          destination,
          count: counts.undelivered,
        });
    } else if ((event.kind === 'collision' || event.kind === 'name-conflict') && countAndAllow(event.kind))
      logger.log(
        event.kind === 'collision' ? 'error' : 'warn',
        WARNINGS[event.kind],
        rumorFields(event, counts[event.kind]),
      );
  };
}

/** Warns about a dropped rumor that lacks a valid signature. */
function warnAboutSignature(
  { rumor, reason, from }: NodeEvent & { kind: 'dropped' },
  logger: Logger,
  throttle: LogThrottle,
): void {
  // Conflicting rumors from one origin (forks) are reported by a separate warning.
  if (rumor === undefined || reason === 'forked') return;
  // Honest nodes send unsigned route rumors (K10 in docs/reference/protocol.md).
  if (reason === 'unsigned' && rumor.text === '') return;
  if (throttle.allows(rumor.origin))
    logger.log('warn', signatureWarning(rumor.origin), { reason, id: rumor.id, peer: formatAddress(from) });
}

/** Maximum number of origins per minute for which invalid signatures are logged. The same limit applies to gaps. */
const MAX_LOGGED_ORIGINS = 32;

function signatureWarning(origin: string): string {
  return `dropping messages from "${escapeName(nodeNameOf(origin))}" that have no valid signature; they may be forged, or the origin may be using a different key, not signing its messages, or missing from -trusted-keys`;
}

const GAP_MESSAGES = {
  unavailable:
    'skipped messages that no reachable peer still has; to let nodes catch up after longer absences, raise the retention limits of the peers',
  declined: 'skipped old messages because of the joinHistory setting',
};

const WARNINGS = {
  collision:
    'received a rumor with the same origin and ID as a stored rumor but different text; keeping the stored rumor, so nodes may disagree permanently; the origin has probably lost its disk or was restored from a backup, which is safe only with -cluster',
  'name-conflict':
    "another node is publishing under this node's name, or messages from an earlier run arrived late; give each node a unique -name",
};

function forkWarning({ rumor: { origin, id } }: NodeEvent & { kind: 'forked' }): string {
  return `"${escapeName(nodeNameOf(origin))}" signed two different messages with ID ${id}: the origin is equivocating or its key is compromised; keeping the first message`;
}

function rumorFields({ rumor, from }: NodeEvent & { kind: 'collision' | 'name-conflict' }, count: number): LogFields {
  return { ...splitOrigin(rumor.origin), id: rumor.id, peer: formatAddress(from), count };
}

function dropFields({ reason, from, bytes }: NodeEvent & { kind: 'dropped' }): LogFields {
  return { reason, peer: formatAddress(from), bytes };
}
