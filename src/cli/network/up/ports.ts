// Port selection for `peerster network up`. The command prefers the default ports, so that `peerster send` and
// `peerster network partition` work without --address, and falls back to free ports if the defaults are unavailable.
//
// Ports are tested before the network starts. Retrying after a bind error is not possible, because a server that fails
// to bind also closes its network. If another program takes a port between the test and the bind, the command fails.
import { once } from 'node:events';
import { createServer } from 'node:net';

/** A port to listen on. */
export interface PortChoice {
  /** The port number, or 0 to let the operating system pick a free port. */
  readonly port: number;
  /** Explains why the preferred port was not chosen. Undefined if no fallback was needed. */
  readonly note?: string;
}

/**
 * Chooses the UIPort of the first node. The other nodes use the following ports, so the whole range must be free.
 *
 * @param apiPort The port that is reserved for the network API, which the range must not include.
 */
export async function chooseFirstUiPort(preferred: number, nodeCount: number, apiPort: number): Promise<PortChoice> {
  for (let port = preferred; port < preferred + nodeCount; port++) {
    if (port === apiPort)
      return { port: 0, note: `port ${port} is reserved for the network API; using free UIPorts instead` };
    if (!(await isFree(port))) return { port: 0, note: `UIPort ${port} is in use; using free UIPorts instead` };
  }
  return { port: preferred };
}

/** Chooses the port of the network API. */
export async function chooseApiPort(preferred: number): Promise<PortChoice> {
  if (await isFree(preferred)) return { port: preferred };
  return { port: 0, note: `port ${preferred} is in use; serving the network API on a free port instead` };
}

async function isFree(port: number): Promise<boolean> {
  const server = createServer((socket) => socket.destroy());
  try {
    await once(server.listen({ host: '127.0.0.1', port, exclusive: true }), 'listening');
  } catch {
    return false;
  }
  await once(server.close(), 'close');
  return true;
}
