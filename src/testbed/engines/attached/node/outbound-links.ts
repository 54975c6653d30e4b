// The outbound links of an attached node. The node applies the run's faults to the datagrams that it sends, checks that
// its neighbors are reachable at their addresses, and reports the sent datagrams to the testbed.
//
// Two kinds of datagram exist only between attached nodes. Both start with a zero byte, which no gossip packet does:
//
// - A reachability check consists of the zero byte, a kind code and the sender's name.
// - A tagged datagram consists of an 8-byte run tag and a gossip packet. The tag keeps out the traffic of other runs.
import { createHash } from 'node:crypto';
import { formatAddress } from '../../../../core/protocol/address.js';
import { PeersterError } from '../../../../core/protocol/errors.js';
import { LIMITS } from '../../../../core/protocol/limits.js';
import { Random } from '../../../../core/protocol/random.js';
import { Waiter } from '../../../../node/control/change-notifier.js';
import { UdpPeer } from '../../../../node/udp/addresses/address-book.js';
import { canonicalHost } from '../../../../system/address.js';
import { SYSTEM_CLOCK } from '../../../../system/system-clock.js';
import { decode, encode } from '../../../../wire/codec.js';
import { type ActiveFault, ActiveFaults } from '../../../scenario/faults/active-faults.js';
import { countMessagesInDatagram, datagramKind } from '../../../scenario/programs/courses/peerster.js';
import { LinkEmulator } from '../../sockets/proxy/link-emulator.js';

/** Interval between reachability checks of a neighbor that has not responded yet, in milliseconds. */
const CHECK_INTERVAL_MS = 100;

/** Maximum number of unknown sender addresses to keep for diagnostics. */
const MAX_UNKNOWN_SENDERS = 8;

/** A neighbor of an attached node. */
export interface AttachedNeighbor {
  readonly name: string;
  readonly peer: UdpPeer;
}

interface Link extends AttachedNeighbor {
  /** The neighbor's node index in the network. */
  readonly index: number;
  /** The name in the neighbor's most recent reachability check, or an empty string if no check has arrived. */
  reportedName: string;
}

/** The information that an attached node needs to send datagrams to its neighbors and apply link faults to them. */
export interface AttachedNetworkView {
  /** Names of all nodes, in the order in which they joined. */
  readonly names: readonly string[];
  readonly neighbors: readonly AttachedNeighbor[];
  readonly faults: readonly Pick<ActiveFault, 'id' | 'on' | 'fault'>[];
}

interface OutboundLinksOptions {
  /** Unique ID of the run. */
  readonly run: string;
  /** Name of this node. */
  readonly name: string;
  /**
   * The network's random seed. Faults use it to make the same random choices regardless of which engine runs the
   * network.
   */
  readonly seed: number;
  /** Sends a datagram on the node's UDP socket. */
  readonly send: (bytes: Uint8Array, to: UdpPeer) => void;
}

/**
 * The links of one attached node during a run. Outgoing datagrams are subject to the run's faults. Incoming datagrams
 * are dropped if they come from a former neighbor or from outside the run.
 */
export class OutboundLinks {
  readonly reports = new DatagramReports();
  private readonly faults: ActiveFaults;
  private readonly emulator: LinkEmulator<Link>;
  private readonly names: string[] = [];
  /** This node's index in `names`. */
  private index = -1;
  /** Current links, by the neighbor's address (ip:port). */
  private links: ReadonlyMap<string, Link> = new Map();
  private unknownAddresses: readonly string[] = [];
  /**
   * The status of each address (ip:port), which is consulted only if no current link leads there. A client that calls
   * the node directly instead of through the network server can add a peer without a link. Traffic between such peers
   * bypasses the faults.
   *
   * - `greeted`: this node has sent a greeting to the address and has received nothing yet.
   * - `accepted`: a node of this run has sent a greeting or replied from the address.
   * - `linked`: the address belongs to a current or former neighbor. After the link is removed, its traffic is dropped.
   */
  private readonly addressStatus = new Map<string, 'greeted' | 'accepted' | 'linked'>();
  /** JSON form of each active fault by fault ID, used to detect changes. */
  private readonly appliedFaults = new Map<string, string>();
  private readonly tag: RunDatagramPrefix;
  private nextCheck: NodeJS.Timeout | undefined;

  constructor(private readonly options: OutboundLinksOptions) {
    this.faults = new ActiveFaults(new Random(options.seed).fork('faults'));
    this.tag = new RunDatagramPrefix(options.run);
    this.emulator = new LinkEmulator({
      behavior: this.faults,
      clock: () => SYSTEM_CLOCK.now(),
      onSent: (now, link, bytes, delay) => this.report(now, link, bytes, delay),
      deliver: ({ peer }, arriving) => options.send(this.tag.add(arriving), peer),
    });
  }

  /** The node's neighbors, in the order of the most recent view. */
  get neighbors(): readonly Pick<Link, 'peer' | 'reportedName'>[] {
    return [...this.links.values()];
  }

  /** Addresses (ip:port) of non-neighbors whose datagrams were dropped since the last view update. */
  get unknownSenders(): readonly string[] {
    return this.unknownAddresses;
  }

  /** Applies a new view of the network. Propagates errors from `ActiveFaults.add`. */
  update({ names, neighbors, faults }: AttachedNetworkView): void {
    for (const name of names.slice(this.names.length)) {
      this.names.push(name);
      this.faults.addNode(name);
    }
    this.index = this.names.indexOf(this.options.name);
    this.setNeighbors(neighbors);
    this.setFaults(faults);
    this.checkReachability();
  }

  /** Sends a datagram to a peer. The datagram is dropped if the peer is a former neighbor. */
  send(bytes: Uint8Array, to: UdpPeer): void {
    const address = formatAddress(to);
    const link = this.links.get(address);
    if (link !== undefined) return this.emulator.send(this.index, link.index, bytes, link);
    const other = this.addressStatus.get(address);
    if (other === 'linked') return;
    if (other !== 'accepted') {
      this.addressStatus.set(address, 'greeted');
      this.sendCheck('greeting', to);
    }
    this.options.send(this.tag.add(bytes), to);
  }

  /**
   * Handles an incoming datagram. Returns the untagged bytes for the node, or undefined if the node must not receive
   * the datagram.
   */
  receive(bytes: Uint8Array, host: string, port: number): Uint8Array | undefined {
    const address = formatAddress({ host: canonicalHost(host), port });
    const check = decodeReachabilityCheck(bytes);
    // Respond to checks from non-neighbors too. If a sender was configured with a wrong address, the response lets it
    // report which node it actually reached.
    if (check?.kind === 'request') this.sendCheck('response', new UdpPeer(host, port, host));
    const link = this.links.get(address);
    if (link !== undefined && check !== undefined) link.reportedName = check.name;
    const datagram = check === undefined ? this.tag.remove(bytes) : undefined;
    if (link !== undefined) return datagram;
    const isGreeting = check?.kind === 'greeting' && this.names.includes(check.name);
    const other = this.addressStatus.get(address);
    const isAccepted = other !== 'linked' && (isGreeting || (datagram !== undefined && other !== undefined));
    if (isAccepted) this.addressStatus.set(address, 'accepted');
    return isAccepted && !isGreeting ? datagram : this.dropFromUnknown(address);
  }

  close(): void {
    clearTimeout(this.nextCheck);
    this.emulator.stop();
  }

  /** Records the address of a sender whose datagram is dropped. */
  private dropFromUnknown(address: string): undefined {
    if (!this.unknownAddresses.includes(address))
      this.unknownAddresses = [...this.unknownAddresses, address].slice(-MAX_UNKNOWN_SENDERS);
    return undefined;
  }

  private setNeighbors(neighbors: readonly AttachedNeighbor[]): void {
    const links = neighbors.map(({ name, peer }): [string, Link] => {
      const address = formatAddress(peer);
      const known = this.links.get(address);
      return [
        address,
        known?.name === name ? known : { name, peer, index: this.names.indexOf(name), reportedName: '' },
      ];
    });
    this.links = new Map(links);
    for (const address of this.links.keys()) this.addressStatus.set(address, 'linked');
    this.unknownAddresses = [];
  }

  /** Replaces the active faults. Unchanged faults keep their state, for example a loss burst or a full queue. */
  private setFaults(faults: AttachedNetworkView['faults']): void {
    const wanted = new Map(
      faults.map(({ id, on, fault }) => [id, { text: JSON.stringify([on, fault]), fault: { id, on, fault } }]),
    );
    for (const [id, text] of this.appliedFaults) {
      if (wanted.get(id)?.text === text) continue;
      this.faults.remove(id);
      this.appliedFaults.delete(id);
    }
    for (const [id, { text, fault }] of wanted) {
      if (this.appliedFaults.has(id)) continue;
      this.faults.add(fault);
      this.appliedFaults.set(id, text);
    }
  }

  private report(now: number, { index: to }: Link, bytes: Uint8Array, delay: number): void {
    if (!this.reports.isWatched) return;
    const wall = SYSTEM_CLOCK.toWall(now);
    this.reports.add({
      wall,
      to,
      kind: datagramKind(bytes),
      bytes: bytes.length,
      delay,
      rumors: countMessagesInDatagram(bytes),
      unicastPacket: summarizeUnicast(bytes),
    });
  }

  /** Sends reachability checks to the neighbors that have not responded yet. The checks bypass the faults. */
  private checkReachability(): void {
    clearTimeout(this.nextCheck);
    const silent = [...this.links.values()].filter(({ reportedName }) => reportedName === '');
    for (const { peer } of silent) this.sendCheck('request', peer);
    if (silent.length > 0) this.nextCheck = setTimeout(() => this.checkReachability(), CHECK_INTERVAL_MS).unref();
  }

  private sendCheck(kind: 'request' | 'response' | 'greeting', to: UdpPeer): void {
    this.options.send(encodeReachabilityCheck({ kind, name: this.options.name }), to);
  }
}

/** First byte of a reachability check. No gossip packet starts with it, so an unattached node drops the check. */
const CHECK_PREFIX = 0;
const CHECK_CODES = { request: 63, response: 33, greeting: 43 } as const;

/**
 * A datagram that attached nodes use to check connectivity and exchange names. A `request` triggers a `response`. A
 * `greeting` tells the receiver that the sender has added it as a peer, even though the topology does not link them.
 */
interface ReachabilityCheck {
  readonly kind: keyof typeof CHECK_CODES;
  /** Name of the sending node. */
  readonly name: string;
}

export function encodeReachabilityCheck({ kind, name }: ReachabilityCheck): Uint8Array {
  return Uint8Array.from([CHECK_PREFIX, CHECK_CODES[kind], ...new TextEncoder().encode(name)]);
}

/** Decodes a reachability check. Returns undefined if the datagram is not one. */
function decodeReachabilityCheck(bytes: Uint8Array): ReachabilityCheck | undefined {
  if (bytes[0] !== CHECK_PREFIX) return undefined;
  const kind = (Object.keys(CHECK_CODES) as ReachabilityCheck['kind'][]).find((each) => CHECK_CODES[each] === bytes[1]);
  return kind && { kind, name: new TextDecoder().decode(bytes.subarray(2)) };
}

/**
 * First two bytes of a run tag. The first byte distinguishes a tag from a gossip packet, and the second distinguishes
 * it from a reachability check.
 */
const TAG_PREFIX = [0, 82] as const;
const TAG_BYTES = 8;

/**
 * A prefix that identifies the datagrams of one run. Nodes do not all attach or detach at the same moment, so without
 * the tag, rumors could leak between the run and the nodes' original network. A datagram that is too large to be tagged
 * is sent without a tag.
 */
export class RunDatagramPrefix {
  private readonly bytes: Uint8Array;

  constructor(run: string) {
    const hash = createHash('sha256').update(run).digest();
    this.bytes = Uint8Array.of(...TAG_PREFIX, ...hash.subarray(0, TAG_BYTES - TAG_PREFIX.length));
  }

  add(datagram: Uint8Array): Uint8Array {
    if (!hasRoomForTag(datagram)) return datagram;
    const tagged = new Uint8Array(TAG_BYTES + datagram.length);
    tagged.set(this.bytes);
    tagged.set(datagram, TAG_BYTES);
    return tagged;
  }

  /** Returns the datagram without its tag, or undefined if the datagram does not belong to this run. */
  remove(datagram: Uint8Array): Uint8Array | undefined {
    if (this.bytes.every((byte, at) => datagram[at] === byte)) return datagram.subarray(TAG_BYTES);
    return hasRoomForTag(datagram) ? undefined : datagram;
  }
}

function hasRoomForTag({ length }: Uint8Array): boolean {
  return length + TAG_BYTES <= LIMITS.datagramBytes;
}

/** A record of a datagram that an attached node sent on one of its links. */
export interface ReportedDatagram {
  /** Send time, in milliseconds since the Unix epoch. */
  readonly wall: number;
  /** Node index of the receiver. */
  readonly to: number;
  /** Packet kind, as named in the packet counters. */
  readonly kind: string;
  readonly bytes: number;
  /** Transit time in milliseconds, or DROP if the datagram is lost. */
  readonly delay: number;
  /** Number of rumors, not counting route rumors. */
  readonly rumors: number;
  /** The result of `summarizeUnicast`. */
  readonly unicastPacket: Uint8Array;
}

const NO_BYTES = new Uint8Array(0);

/**
 * Returns the part of a datagram that the testbed needs to trace private messages and downloads. Each block of a data
 * reply is truncated to one byte. Fragments are returned whole, and the result is empty for other kinds of packets.
 */
function summarizeUnicast(bytes: Uint8Array): Uint8Array {
  const kind = datagramKind(bytes);
  if (kind === 'private' || kind === 'data_request' || kind === 'fragment') return bytes;
  const reply = kind === 'data_reply' ? decode(bytes, 'course') : undefined;
  if (typeof reply !== 'object' || reply.kind !== 'dataReply') return NO_BYTES;
  const more = reply.more.map(({ hashValue, data }) => ({ hashValue, data: data.subarray(0, 1) }));
  return encode({ ...reply, data: reply.data.subarray(0, 1), more }, 'course');
}

/** Maximum number of datagram reports to queue for a slow reader. */
const MAX_QUEUED_REPORTS = 200_000;

/** Broadcasts reports of sent datagrams to WatchDatagrams streams. */
class DatagramReports {
  private readonly readers = new Set<{ waiting: ReportedDatagram[]; readonly waiter: Waiter }>();

  /** Whether at least one stream is open. */
  get isWatched(): boolean {
    return this.readers.size > 0;
  }

  add(datagram: ReportedDatagram): void {
    for (const { waiting, waiter } of this.readers) {
      waiting.push(datagram);
      waiter.wake();
    }
  }

  /**
   * Yields batches of the datagrams that are sent from now on, until the signal aborts. The first batch is empty.
   * Throws INVALID_STATE if the reader falls too far behind.
   */
  async *watch(signal: AbortSignal): AsyncGenerator<readonly ReportedDatagram[]> {
    const reader = { waiting: [] as ReportedDatagram[], waiter: new Waiter() };
    const wake = (): void => reader.waiter.wake();
    this.readers.add(reader);
    signal.addEventListener('abort', wake, { once: true });
    try {
      yield [];
      while (!signal.aborted) {
        const { waiting } = reader;
        if (waiting.length > MAX_QUEUED_REPORTS)
          throw new PeersterError(
            'INVALID_STATE',
            `the client is reading too slowly: ${waiting.length} datagrams are queued`,
          );
        reader.waiting = [];
        if (waiting.length > 0) yield waiting;
        else await reader.waiter.wait();
      }
    } finally {
      signal.removeEventListener('abort', wake);
      this.readers.delete(reader);
    }
  }
}
