import { formatAddress } from '../../../../core/protocol/address.js';
import { extractJsonRumors, parseJsonPacket } from '../../../../wire/json-packets.js';
import type { Course } from './course.js';

/**
 * The EPFL course (CS-438) since 2021. Packets are JSON, nodes are identified by their addresses, and programs are
 * controlled over HTTP. Nodes list every message that they have processed, so deliveries need not be inferred from
 * traffic. See docs/guides/epfl-course-2021.md.
 */
export const COURSE_SINCE_2021 = {
  remark: 'using the 2021 course protocol',
  usesPeersterProtocol: false,
  isOrdered: true,
  datagrams: {
    kindOf: (datagram) => parseJsonPacket(datagram)?.Msg.Type ?? 'unknown',
    messagesIn: (datagram) => {
      const packet = parseJsonPacket(datagram);
      return packet === undefined ? 0 : extractJsonRumors(packet).filter(({ Msg }) => Msg.Type === 'chat').length;
    },
    senderOf: (datagram) => {
      // The address is an IPv4 host:port string.
      const [host, port] = String(parseJsonPacket(datagram)?.Header.RelayedBy).split(':');
      return host === undefined || port === undefined ? undefined : { host, port: Number(port) };
    },
    // Replace every occurrence in the JSON text, because origins and routes are also addresses.
    readdress: (datagram, address, former = address) => {
      const text = Buffer.from(datagram).toString('latin1');
      return Buffer.from(text.replaceAll(`"${formatAddress(former)}"`, `"${formatAddress(address)}"`), 'latin1');
    },
    greeting: new Uint8Array(),
  },
  programs: {
    identifyingFlag: 'nodeaddr',
    environment: 'env TMPDIR=. GLOG=no HTTPLOG=no ',
    nodeFlags: {
      start: 'start',
      ui: '--proxyaddr 127.0.0.1:{ui}',
      gossip: '--nodeaddr {gossip}',
      antientropy: '--antientropy {antientropy}s',
      rtimer: '--heartbeat {rtimer}s',
    },
    requiredPlaceholders: ['ui', 'gossip'],
    optionalFlags: {},
    directories: [],
  },
  times: { ackTimeout: 3_000, antiEntropy: 1_000 },
  requiredIds: new Set(),
  decrementsAtOrigin: false,
} as const satisfies Course;
