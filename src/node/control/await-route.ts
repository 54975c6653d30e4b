import type { Content } from '../../core/protocol/content.js';
import { validatePrivateContent } from '../../core/protocol/validation.js';
import type { NodeControl } from './node-control.js';

/**
 * Prepares a private message by discovering a route to its destination if the node has none. Resolves whether or not a
 * route was found, because `sendPrivate` reports a missing route. In an emulated network, virtual time advances during
 * the wait.
 *
 * @throws INVALID_TEXT, TEXT_TOO_LONG, INVALID_REQUEST, CLOSED, or the abort reason of the signal.
 */
export async function awaitRoute(
  control: Pick<NodeControl, 'clock' | 'closing' | 'command' | 'query'>,
  { content, destination }: { readonly content: Content; readonly destination: string },
  signal?: AbortSignal,
): Promise<void> {
  validatePrivateContent(content);
  if (control.query(({ routes }) => routes.nextHop(destination)) !== undefined) return;
  const aborted = AbortSignal.any(signal === undefined ? [control.closing] : [control.closing, signal]);
  aborted.throwIfAborted();
  let resume = (): void => {};
  const ended = new Promise<void>((resolve) => (resume = resolve));
  const end = (): void => {
    // Without a pause, virtual time would run on, and the route could expire before the caller sends the message.
    control.clock.requestPause?.();
    resume();
  };
  if (!control.command(({ services }) => services.findRoute(destination, end))) return;
  aborted.addEventListener('abort', end);
  const endWait = control.clock.beginWait();
  await ended;
  endWait();
  aborted.removeEventListener('abort', end);
  aborted.throwIfAborted();
}
