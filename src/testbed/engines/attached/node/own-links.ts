// The links that lead away from an attached node: it puts their faults on its own datagrams, probes neighbors that have not answered, and reports
// what it sent and received. Datagrams have the mark of their run, so that those of an earlier one do nothing.
import { createHash } from 'node:crypto';
import { formatAddress } from '../../../../core/protocol/address.js';
import { PeersterError } from '../../../../core/protocol/errors.js';
import { LIMITS } from '../../../../core/protocol/limits.js';
import { Random } from '../../../../core/protocol/random.js';
import { Waiter } from '../../../../node/control/change-notifier.js';
import { canonicalHost } from '../../../../node/udp/addresses/address.js';
import { UdpPeer } from '../../../../node/udp/addresses/address-book.js';
import { SYSTEM_CLOCK } from '../../../../node/udp/system-clock.js';
import { datagramKind, rumorsIn } from '../../../scenario/courses/peerster.js';
import { type ActiveFault, ActiveFaults } from '../../../scenario/faults/active-faults.js';
import { LinkPlayer } from '../../sockets/proxy/link-player.js';

/** Between two probes of a neighbor that has not answered, ms. */
const PROBE_INTERVAL = 100;

/** Addresses of unknown senders that are remembered. */
const MOST_SENDERS = 8;

/** A neighbor of the node in a run. */
export interface OwnNeighbor {
  readonly name: string;
  readonly peer: UdpPeer;
}

interface Link extends OwnNeighbor {
  /** Its place among the names of the network. */
  readonly number: number;
  /** The name by which it has answered. */
  reportedName: string;
}

/** The network as a node of it sees it. */
export interface OwnView {
  /** Of all nodes, in the order in which they joined. */
  readonly names: readonly string[];
  readonly neighbors: readonly OwnNeighbor[];
  readonly faults: readonly Pick<ActiveFault, 'id' | 'on' | 'fault'>[];
}

interface OwnLinksOptions {
  /** The id of the run. */
  readonly run: string;
  /** Of the node. */
  readonly name: string;
  /** Of all random choices of the network, so that every node draws the same as any other engine would. */
  readonly seed: number;
  /** Sends on the node's real socket. */
  readonly send: (bytes: Uint8Array, to: UdpPeer) => void;
}

/**
 * The links of one node in a run: it exchanges datagrams with its neighbors, and what it sends suffers the faults. What comes over a link that was cut is
 * dropped, and so is everything from outside the run.
 */
export class OwnLinks {
  readonly reports = new DatagramReports();
  private readonly faults: ActiveFaults;
  private readonly player: LinkPlayer<Link>;
  private readonly names: string[] = [];
  /** The place of this node among them. */
  private number = -1;
  /** By ip:port. */
  private links: ReadonlyMap<string, Link> = new Map();
  private refused: readonly string[] = [];
  /**
   * Peers that no link of the run leads to, by ip:port. Where somebody has added one at one of the two nodes, datagrams go past the links and the faults, as they
   * do where a proxy stands between the nodes: it was `asked` by a greeting, or has been `heard`. What still goes to one that was `linked` before a cut is no wish
   * of its user.
   */
  private readonly others = new Map<string, 'asked' | 'heard' | 'linked'>();
  /** The faults in force as text, by id. */
  private readonly playedFaults = new Map<string, string>();
  private readonly mark: RunMark;
  private readonly probing: NodeJS.Timeout;

  constructor(private readonly options: OwnLinksOptions) {
    this.faults = new ActiveFaults(new Random(options.seed).fork('faults'));
    this.mark = new RunMark(options.run);
    this.player = new LinkPlayer({
      behavior: this.faults,
      clock: () => SYSTEM_CLOCK.now(),
      onSent: (now, link, bytes, delay) => this.report(now, link, bytes, delay),
      deliver: ({ peer }, arriving) => options.send(this.mark.add(arriving), peer),
    });
    this.probing = setInterval(() => this.probe(), PROBE_INTERVAL).unref();
  }

  /** The neighbors, in the order of the last view. */
  get neighbors(): readonly Pick<Link, 'peer' | 'reportedName'>[] {
    return [...this.links.values()];
  }

  /** Where datagrams came from that are of no neighbor, ip:port, since the neighbors were set. */
  get unknownSenders(): readonly string[] {
    return this.refused;
  }

  /** Throws what `ActiveFaults.add` throws. */
  update({ names, neighbors, faults }: OwnView): void {
    for (const name of names.slice(this.names.length)) {
      this.names.push(name);
      this.faults.addNode(name);
    }
    this.number = this.names.indexOf(this.options.name);
    this.setNeighbors(neighbors);
    this.setFaults(faults);
    this.probe();
  }

  /** Puts a datagram on the link to a peer. One whose link was cut does not get it. */
  send(bytes: Uint8Array, to: UdpPeer): void {
    const address = formatAddress(to);
    const link = this.links.get(address);
    if (link !== undefined) return this.player.send(this.number, link.number, bytes, link);
    const other = this.others.get(address);
    if (other === 'linked') return;
    if (other !== 'heard') {
      this.others.set(address, 'asked');
      this.sendProbe('greeting', to);
    }
    this.options.send(this.mark.add(bytes), to);
  }

  /** A datagram has come. Returns it as the node gets it; undefined: it gets nothing. */
  receive(bytes: Uint8Array, host: string, port: number): Uint8Array | undefined {
    const address = formatAddress({ host: canonicalHost(host), port });
    const probe = decodeProbe(bytes);
    // Whoever asks gets an answer: one that is no neighbor has a wrong address for somebody, and learns whose it is.
    if (probe?.kind === 'question') this.sendProbe('answer', new UdpPeer(host, port, host, false));
    const link = this.links.get(address);
    if (link !== undefined && probe !== undefined) link.reportedName = probe.name;
    const datagram = probe === undefined ? this.mark.remove(bytes) : undefined;
    if (link !== undefined) return datagram;
    const isGreeting = probe?.kind === 'greeting' && this.names.includes(probe.name);
    const other = this.others.get(address);
    const isHeard = other !== 'linked' && (isGreeting || (datagram !== undefined && other !== undefined));
    if (isHeard) this.others.set(address, 'heard');
    return isHeard && !isGreeting ? datagram : this.refuse(address);
  }

  close(): void {
    clearInterval(this.probing);
    this.player.stop();
  }

  /** Remembers where datagrams come from that nobody gets. */
  private refuse(address: string): undefined {
    if (!this.refused.includes(address)) this.refused = [...this.refused, address].slice(-MOST_SENDERS);
    return undefined;
  }

  private setNeighbors(neighbors: readonly OwnNeighbor[]): void {
    const links = neighbors.map(({ name, peer }): [string, Link] => {
      const address = formatAddress(peer);
      const known = this.links.get(address);
      return [
        address,
        known?.name === name ? known : { name, peer, number: this.names.indexOf(name), reportedName: '' },
      ];
    });
    this.links = new Map(links);
    for (const address of this.links.keys()) this.others.set(address, 'linked');
    this.refused = [];
  }

  /** Faults that stay go on where they are: a burst of losses, a full queue. */
  private setFaults(faults: OwnView['faults']): void {
    const wanted = new Map(
      faults.map(({ id, on, fault }) => [id, { text: JSON.stringify([on, fault]), fault: { id, on, fault } }]),
    );
    for (const [id, text] of this.playedFaults) {
      if (wanted.get(id)?.text === text) continue;
      this.faults.remove(id);
      this.playedFaults.delete(id);
    }
    for (const [id, { text, fault }] of wanted) {
      if (this.playedFaults.has(id)) continue;
      this.faults.add(fault);
      this.playedFaults.set(id, text);
    }
  }

  private report(now: number, { number: to }: Link, bytes: Uint8Array, delay: number): void {
    if (!this.reports.isWatched) return;
    const wall = SYSTEM_CLOCK.toWall(now);
    this.reports.add({ wall, to, kind: datagramKind(bytes), bytes: bytes.length, delay, rumors: rumorsIn(bytes) });
  }

  /** Asks the neighbors that have not answered yet. Faults do not concern it. */
  private probe(): void {
    for (const { reportedName, peer } of this.links.values()) if (reportedName === '') this.sendProbe('question', peer);
  }

  private sendProbe(kind: 'question' | 'answer' | 'greeting', to: UdpPeer): void {
    this.options.send(encodeProbe({ kind, name: this.options.name }), to);
  }
}

/** No message of the protocol begins with this byte, so that a node that takes part in no run drops a probe. */
const MARK = 0;
const CODES = { question: 63, answer: 33, greeting: 43 } as const;

/**
 * A datagram by which attached nodes find out whether they reach one another, and who the other one is. A greeting comes from a node that was told to
 * have this one as a peer, though the run does not link them.
 */
interface Probe {
  readonly kind: keyof typeof CODES;
  /** Of its sender. */
  readonly name: string;
}

export function encodeProbe({ kind, name }: Probe): Uint8Array {
  return Uint8Array.from([MARK, CODES[kind], ...new TextEncoder().encode(name)]);
}

/** Undefined for every other datagram. */
function decodeProbe(bytes: Uint8Array): Probe | undefined {
  if (bytes[0] !== MARK) return undefined;
  const kind = (Object.keys(CODES) as Probe['kind'][]).find((each) => CODES[each] === bytes[1]);
  return kind && { kind, name: new TextDecoder().decode(bytes.subarray(2)) };
}

/** No message of the protocol begins with the first byte, and no probe has the second one. */
const BEGINNING = [0, 82] as const;
const LENGTH = 8;

/**
 * The bytes before each datagram of a run. Nodes enter and leave a run one after another: without a mark one that has left already would take rumors of
 * the run for its own network's, and one that has entered those of a neighbor that has not. A datagram that has no room for the mark goes without.
 */
export class RunMark {
  private readonly bytes: Uint8Array;

  constructor(run: string) {
    const hash = createHash('sha256').update(run).digest();
    this.bytes = Uint8Array.of(...BEGINNING, ...hash.subarray(0, LENGTH - BEGINNING.length));
  }

  add(datagram: Uint8Array): Uint8Array {
    if (!hasRoom(datagram)) return datagram;
    const marked = new Uint8Array(LENGTH + datagram.length);
    marked.set(this.bytes);
    marked.set(datagram, LENGTH);
    return marked;
  }

  /** The datagram without its mark; undefined for one that is not of this run. */
  remove(datagram: Uint8Array): Uint8Array | undefined {
    if (this.bytes.every((byte, at) => datagram[at] === byte)) return datagram.subarray(LENGTH);
    return hasRoom(datagram) ? undefined : datagram;
  }
}

function hasRoom({ length }: Uint8Array): boolean {
  return length + LENGTH <= LIMITS.datagramBytes;
}

/** A datagram that a node has put on one of its links. */
export interface ReportedDatagram {
  /** ms since 1970. */
  readonly wall: number;
  /** The number of the receiver. */
  readonly to: number;
  /** As counters name it. */
  readonly kind: string;
  readonly bytes: number;
  /** ms, or DROP. */
  readonly delay: number;
  readonly rumors: number;
}

/** Datagrams that may wait for a slow reader. */
const MOST_WAITING = 200_000;

/** The datagrams of a node for whoever watches them. */
class DatagramReports {
  private readonly readers = new Set<{ waiting: ReportedDatagram[]; readonly waiter: Waiter }>();

  /** Whether anybody watches. */
  get isWatched(): boolean {
    return this.readers.size > 0;
  }

  add(datagram: ReportedDatagram): void {
    for (const { waiting, waiter } of this.readers) {
      waiting.push(datagram);
      waiter.wake();
    }
  }

  /** All datagrams from now on, in pieces; the first one is empty. Ends with the signal. Throws INVALID_STATE where they are read too slowly. */
  async *watch(signal: AbortSignal): AsyncGenerator<readonly ReportedDatagram[]> {
    const reader = { waiting: [] as ReportedDatagram[], waiter: new Waiter() };
    const wake = (): void => reader.waiter.wake();
    this.readers.add(reader);
    signal.addEventListener('abort', wake, { once: true });
    try {
      yield [];
      while (!signal.aborted) {
        const { waiting } = reader;
        if (waiting.length > MOST_WAITING)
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
