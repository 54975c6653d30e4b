// Finds unused ports for scripts, benchmarks and tests that must know an address before they start a program.
import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:net';

// Start of the port range. The range lies below the ephemeral ports, so the kernel cannot give a chosen port to another
// socket before the caller binds it.
const MIN_PORT = 11_000;
const MAX_PORT = 31_000;

/**
 * Returns distinct ports that are currently free for both TCP and UDP on 127.0.0.1.
 *
 * @param {number} count
 * @returns {Promise<number[]>}
 */
export async function freePorts(count) {
  const ports = new Set();
  while (ports.size < count) {
    const port = randomInt(MIN_PORT, MAX_PORT);
    if (await isFree(port)) ports.add(port);
  }
  return [...ports];
}

/** @param {number} port */
async function isFree(port) {
  return (
    (await canBind(createServer().listen(port, '127.0.0.1'))) &&
    (await canBind(createSocket('udp4').bind(port, '127.0.0.1')))
  );
}

/** @param {import('node:net').Server | import('node:dgram').Socket} socket A socket that has started to bind. */
async function canBind(socket) {
  try {
    await once(socket, 'listening');
    return true;
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'EADDRINUSE') return false;
    throw error;
  } finally {
    await new Promise((resolve) => socket.close(() => resolve(undefined)));
  }
}
