import type { Server } from 'node:net';

/**
 * Lets a client cancel all `maxCalls` calls of a connection at once. By default, Node.js ends a connection after a burst
 * of 1,000 cancellations, as a defense against Rapid Reset (CVE-2023-44487). The gRPC library does not pass on these
 * options.
 */
export function raiseResetLimit(listener: Server, maxCalls: number): void {
  const key = Object.getOwnPropertySymbols(listener).find(({ description }) => description === 'options');
  const limit = { streamResetBurst: 2 * maxCalls, streamResetRate: maxCalls };
  if (key !== undefined) Object.assign(Reflect.get(listener, key) as object, limit);
}
