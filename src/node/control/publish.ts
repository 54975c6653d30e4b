// The waits that precede a publication, in the order that the API and the library share.

import type { Content } from '../../core/protocol/content.js';
import { PeersterError } from '../../core/protocol/errors.js';
import { awaitRoute, DEFAULT_ROUTE_TIMEOUT_MS } from './await-route.js';
import { withBackpressure } from './backpressure.js';
import type { WaitOptions } from './change-notifier.js';
import type { NodeControl } from './node-control.js';

/** The conditions that end the waits of a send. */
export interface SendWait extends WaitOptions {
  /** Whether the call has a deadline on the node's clock. */
  readonly hasDeadline: boolean;
}

interface PrivateMessage {
  readonly content: Content;
  readonly destination: string;
}

/** The wait of the library, whose callers cannot set a timeout and therefore never get TIMED_OUT. */
const UNLIMITED_WAIT: SendWait = { timeout: Number.POSITIVE_INFINITY, signal: undefined, hasDeadline: false };

/**
 * Calls `publish` once the node can assign IDs, has looked for the route of a private message, and has room in its backlog.
 *
 * @param privateMessage Undefined for a broadcast.
 * @param signal Cancels the first two waits, whereas `wait.signal` cancels the wait for room.
 * @throws TIMED_OUT, BACKLOG_FULL, CLOSED, or the error of `publish`.
 */
export async function publishWhenReady<T>(
  control: NodeControl,
  privateMessage: PrivateMessage | undefined,
  publish: () => T,
  wait: SendWait = UNLIMITED_WAIT,
  signal?: AbortSignal,
): Promise<T> {
  await (control.query((node) => node.isSettled) ? control.ready() : awaitIds(control, wait, signal));
  if (privateMessage !== undefined) await findRoute(control, privateMessage, wait, signal);
  return withBackpressure(control, publish, wait, privateMessage?.destination);
}

/** Waits until the node can assign IDs. Throws TIMED_OUT. */
async function awaitIds(
  control: NodeControl,
  { timeout, armDeadline }: SendWait,
  signal: AbortSignal | undefined,
): Promise<void> {
  const expired = new AbortController();
  const ended = signal === undefined ? expired.signal : AbortSignal.any([expired.signal, signal]);
  const expire = (): void => {
    control.clock.requestPause?.();
    expired.abort(notPreparedError('asking its peers which message IDs it has used'));
  };
  const cleanups = [control.clock.after(timeout, expire), armDeadline?.(expire)];
  try {
    await control.ready(ended);
  } finally {
    for (const cleanup of cleanups) cleanup?.();
  }
}

/** Looks for the route of a private message. Throws TIMED_OUT if that interrupts a discovery in the course mode. */
async function findRoute(
  control: NodeControl,
  message: PrivateMessage,
  wait: SendWait,
  signal: AbortSignal | undefined,
): Promise<void> {
  const timeout = Number.isFinite(wait.timeout) || wait.hasDeadline ? wait.timeout : DEFAULT_ROUTE_TIMEOUT_MS;
  const isInTime = await awaitRoute(control, message, { ...wait, timeout, signal });
  if (!isInTime && wait !== UNLIMITED_WAIT && control.query(({ mode }) => mode.kind === 'course'))
    throw notPreparedError(`searching for a route to "${message.destination}"`);
}

function notPreparedError(activity: string): PeersterError {
  const message = `nothing was published because the node was still ${activity}; retry with a longer timeout`;
  return new PeersterError('TIMED_OUT', message, { replicaCount: '0', id: '0' });
}
