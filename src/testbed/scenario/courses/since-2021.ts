import { formatAddress } from '../../../core/protocol/address.js';
import { extractJsonRumors, parseJsonPacket } from '../../../wire/json-packets.js';
import type { Course } from './course.js';

/**
 * The course since 2021: packets are JSON, a node is called by its address, and a program is controlled over HTTP. It lists every message that it has processed,
 * so that nothing needs to be inferred. docs/course-since-2021.md has what its nodes do.
 */
export const COURSE_SINCE_2021 = {
  remark: 'using the 2021 course protocol',
  isOurs: false,
  isOrdered: true,
  datagrams: {
    kindOf: (datagram) => parseJsonPacket(datagram)?.Msg.Type ?? 'unknown',
    rumorsIn: (datagram) => {
      const packet = parseJsonPacket(datagram);
      return packet === undefined ? 0 : extractJsonRumors(packet).length;
    },
    senderOf: (datagram) => {
      const [host, port] = String(parseJsonPacket(datagram)?.Header.RelayedBy).split(':'); // as text, an IPv4 address
      return host === undefined || port === undefined ? undefined : { host, port: Number(port) };
    },
    // In the text, wherever it stands: origins and routes are addresses, too.
    readdress: (datagram, address, former = address) => {
      const text = Buffer.from(datagram).toString('latin1');
      return Buffer.from(text.replaceAll(`"${formatAddress(former)}"`, `"${formatAddress(address)}"`), 'latin1');
    },
    greeting: new Uint8Array(),
  },
  programs: {
    sign: 'nodeaddr',
    environment: 'env TMPDIR=. GLOG=no HTTPLOG=no ',
    nodeFlags: {
      start: 'start',
      ui: '--proxyaddr 127.0.0.1:{ui}',
      gossip: '--nodeaddr {gossip}',
      antientropy: '--antientropy {antientropy}s',
      rtimer: '--heartbeat {rtimer}s',
    },
    needed: ['ui', 'gossip'],
    optionalFlags: {},
    directories: [],
  },
  times: { ackTimeout: 3_000, antiEntropy: 1_000 },
  asked: new Set(),
  countsOwnStep: false,
} as const satisfies Course;
