import type { Content } from '../../core/protocol/content.js';
import { validatePrivateContent } from '../../core/protocol/validation.js';
import type { WaitOptions } from './change-notifier.js';
import type { NodeControl } from './node-control.js';

/** Time for which a call without a timeout looks for a route, in milliseconds. It equals the clients' default timeout. */
export const DEFAULT_ROUTE_TIMEOUT_MS = 10_000;

/**
 * Prepares a private message by discovering a route to its destination if the node has none. Resolves whether or not a
 * route was found, because `sendPrivate` reports a missing route. In an emulated network, virtual time advances during
 * the wait.
 *
 * @returns False if the timeout or the deadline has ended the wait.
 * @throws INVALID_TEXT, TEXT_TOO_LONG, INVALID_REQUEST, CLOSED, or the abort reason of the signal.
 */
export async function awaitRoute(
  control: Pick<NodeControl, 'clock' | 'closing' | 'command' | 'query'>,
  { content, destination }: { readonly content: Content; readonly destination: string },
  { timeout = DEFAULT_ROUTE_TIMEOUT_MS, signal, armDeadline }: Partial<WaitOptions> = {},
): Promise<boolean> {
  validatePrivateContent(content);
  if (control.query(({ routes }) => routes.nextHop(destination)) !== undefined) return true;
  const { clock } = control;
  const aborted = AbortSignal.any(signal === undefined ? [control.closing] : [control.closing, signal]);
  aborted.throwIfAborted();
  let resume = (_isInTime: boolean): void => {};
  const ended = new Promise<boolean>((resolve) => (resume = resolve));
  const end = (isInTime: boolean): void => {
    // Without a pause, virtual time would run on, and the route could expire before the caller sends the message.
    clock.requestPause?.();
    resume(isInTime);
  };
  const expire = (): void => end(false);
  const cancel = control.command(({ services }) => services.findRoute(destination, () => end(true)));
  if (cancel === undefined) return true;
  aborted.addEventListener('abort', expire);
  const cleanups = [cancel, clock.after(timeout, expire), armDeadline?.(expire), clock.beginWait()];
  const isInTime = await ended;
  for (const cleanup of cleanups) cleanup?.();
  aborted.removeEventListener('abort', expire);
  aborted.throwIfAborted();
  return isInTime;
}
