// The list of this machine's network interfaces, which is not available everywhere.

import { networkInterfaces } from 'node:os';

/**
 * Returns the addresses of each network interface, or no interfaces if the operating system refuses to list them. That
 * happens on Android, and under systemd if `RestrictAddressFamilies` omits AF_NETLINK. Sockets still work there.
 */
export function listInterfaces(): ReturnType<typeof networkInterfaces> {
  try {
    return networkInterfaces();
  } catch {
    return {};
  }
}
