import type { DisseminationFactory } from '../../core/dissemination/built-in-strategies.js';
import type { Node } from '../../core/node.js';
import { formatAddress } from '../../core/protocol/address.js';
import type { Connections, Peer } from '../../core/protocol/context.js';
import { PeersterError } from '../../core/protocol/errors.js';
import { Random } from '../../core/protocol/random.js';
import type { Settings } from '../../core/protocol/settings.js';
import type { SigningOptions } from '../../core/rumors/signatures.js';
import { Endpoint } from '../../wire/endpoint.js';
import { PacketCounters } from '../../wire/packet-counters.js';
import type { FileControl, NodeControl, NodeInfo, ObservedDisk } from '../control/node-control.js';
import { ListenedNode } from '../control/node-listeners.js';
import type { DiagnosticReporter } from '../logging/logger.js';
import { type Directories, Disk } from '../storage/blobs/disk.js';
import type { Volume } from '../storage/blobs/volume.js';
import type { NodeStorage } from '../storage/node-storage.js';
import type { StoredNode } from '../storage/storage-host.js';
import { type Address, parseAddress } from './addresses/address.js';
import type { AddressBook, UdpPeer } from './addresses/address-book.js';
import { HostnameResolver, resolveHost } from './addresses/hosts.js';
import { LONGEST_TIMER, SYSTEM_CLOCK } from './system-clock.js';
import {
  type DatagramPath,
  RECEIVE_BUFFER,
  type ReceivedDatagram,
  receiveBufferErrorCount,
  type UdpSocket,
} from './udp-socket.js';

/**
 * A node on a UDP socket: the endpoint, its socket and its timer. Made by `openUdpNode`.
 *
 * It works in turns of the event loop. Datagrams and commands of a turn are steps of the node, each at once; at the turn's end one `flush` answers them all,
 * and readers of the log are called. A node runs, or it is paused: commands are refused then, and datagrams wait as in a socket's buffer. A crash is
 * played as a pause without a socket. `close` ends it for good, and so does a disk that fails.
 *
 * Must hold: whoever changes the node asks for a flush, or what is to leave waits for the next datagram.
 */
export class UdpNode extends ListenedNode implements NodeControl {
  readonly clock = SYSTEM_CLOCK;
  readonly counters = new PacketCounters();
  readonly info: NodeInfo & { incarnation: string; gossipAddress: string; uiAddress: string };
  /** Why the node has ended by itself. */
  failure: PeersterError | undefined;
  /** After `close`: resolves when its data directory is free for another node. */
  closed: Promise<void> = Promise.resolve();
  readonly storage: NodeStorage | undefined;
  private readonly book: AddressBook;
  private readonly endpoint: Endpoint;
  private readonly flushScheduler = new FlushScheduler(
    () => this.flush(),
    () => this.endpoint.wake(this.clock.now()),
  );
  private readonly hostnames: HostnameResolver;
  private readonly disk: Disk;
  private readonly dropsAtStart = receiveBufferErrorCount();
  private socket: UdpSocket;
  private path: DatagramPath;
  /** The datagrams that have arrived while the node is paused. */
  private backlog: Backlog | undefined;
  /** Steps that wait while the node is paused. */
  private readonly deferredSteps: ((node: Node) => void)[] = [];
  private hasReportedFullLog = false;
  private hasReportedWithheld = false;
  private readonly oldestAtStart: number;

  constructor(private readonly parts: UdpNodeParts) {
    super();
    this.info = { ...parts.info };
    this.storage = parts.storage;
    this.book = parts.book;
    this.socket = parts.socket;
    this.disk = new Disk(
      parts.directories,
      parts.volume,
      (act) => this.command(({ files }) => act(files)),
      (act) => this.runOrDefer(({ files }) => act(files)),
    );
    this.endpoint = this.makeEndpoint();
    if (parts.volume !== undefined) void this.node.files; // makes them: others may ask at once for the chunks of its last run
    this.oldestAtStart = this.endpoint.node.log.oldest;
    this.hostnames = this.makeHostnameResolver();
    parts.storage?.attach(this.storedNode());
    this.path = this.listen();
    this.flushScheduler.requestFlush(); // arms the first timers
  }

  get logDisk(): ObservedDisk | undefined {
    return this.parts.logDisk;
  }

  get files(): FileControl {
    return this.disk;
  }

  protected get node(): Node {
    return this.endpoint.node;
  }

  get sendErrorCount(): number {
    return this.socket.sendErrorCount;
  }

  receiveBufferErrorCount(): number | undefined {
    const now = receiveBufferErrorCount();
    return now === undefined || this.dropsAtStart === undefined ? undefined : now - this.dropsAtStart;
  }

  command<T>(act: (node: Node) => T): T {
    this.closing.throwIfAborted();
    if (this.backlog !== undefined) throw new PeersterError('INVALID_STATE', 'the node is paused or has crashed');
    this.flushScheduler.requestFlush();
    return this.endpoint.execute(this.clock.now(), act);
  }

  query<T>(read: (node: Node) => T): T {
    return read(this.endpoint.node);
  }

  async resolve(text: string): Promise<UdpPeer> {
    const address = parseAddress(text, 'peer');
    const peer = await this.lookUp(address);
    if (address.family === 0) this.hostnames.add(address, peer);
    return peer;
  }

  /** Keeps resolving the host name of a configured peer. */
  watchHostname(address: Address, peer: UdpPeer | undefined): void {
    this.hostnames.add(address, peer);
  }

  wallTime(at: number): number {
    return this.clock.toWall(at);
  }

  close(): void {
    if (this.closing.aborted) return;
    if (this.backlog === undefined) this.endpoint.flush(); // what has been accepted gets its one chance to leave
    this.flushScheduler.stop();
    this.socket.close();
    this.closed = Promise.all([this.disk.close(), this.storage?.close()]).then(() => {});
    this.hostnames.stop(); // after the log has noted the peers by their names
    this.end();
  }

  /** Ends the turn and stops the node until `resume`: commands throw INVALID_STATE, and datagrams wait as in a socket's buffer. */
  pause(): void {
    if (this.backlog === undefined) this.flush();
    this.backlog = new Backlog();
    this.flushScheduler.stop();
  }

  resume(): void {
    const datagrams = this.backlog?.take() ?? [];
    this.continueRunning();
    for (const { bytes, host, port } of datagrams) this.onDatagram(bytes, host, port);
  }

  /** Closes the socket at once, as a crash does. The node's memory stays, until `attachSocket` or `close`. */
  detachSocket(): void {
    this.pause();
    this.socket.close();
  }

  /** Goes on after `detachSocket`, on another socket. */
  attachSocket(socket: UdpSocket): void {
    this.socket = socket;
    this.info.gossipAddress = formatAddress(socket.address);
    this.path = this.listen();
    this.continueRunning();
  }

  private continueRunning(): void {
    this.backlog = undefined;
    this.flushScheduler.start();
    for (const step of this.deferredSteps.splice(0)) this.command(step);
  }

  /** Runs a command whose result is not needed: now, or when the node resumes. */
  private runOrDefer(act: (node: Node) => void): void {
    if (this.backlog === undefined) this.command(act);
    else this.deferredSteps.push(act);
  }

  private listen(): DatagramPath {
    const { socket, parts } = this;
    const path = parts.wrapSocket?.(socket) ?? socket;
    socket.onSendError = (host, port) => this.hostnames.suspect(this.book.intern(host, port));
    path.receive((bytes, host, port) => this.onDatagram(bytes, host, port));
    return path;
  }

  private onDatagram(bytes: Uint8Array, host: string, port: number): void {
    if (this.backlog !== undefined) return this.backlog.put({ bytes, host, port });
    if (port === 0) return this.counters.countDrop('malformed'); // forged: nothing can be answered
    this.endpoint.onDatagram(bytes, this.book.intern(host, port), this.clock.now());
    this.flushScheduler.requestFlush();
  }

  private flush(): void {
    this.endpoint.flush();
    this.storage?.flush();
    this.onTurnEnd();
    if (!this.hasReportedFullLog) this.reportFullLog();
    if (!this.hasReportedWithheld) this.reportWithheld();
  }

  /** Says once that from now on the oldest messages are forgotten. */
  private reportFullLog(): void {
    const { log } = this.endpoint.node;
    if (log.oldest === this.oldestAtStart) return;
    this.hasReportedFullLog = true;
    const messages = log.end - log.oldest;
    this.parts.report(
      'warn',
      `the log is full (${messages} messages); the oldest messages will be discarded from now on`,
      {
        messages,
      },
    );
  }

  /** Says once that a peer does not get all origins. */
  private reportWithheld(): void {
    const { withheld } = this.endpoint.node;
    if (withheld === undefined) return;
    this.hasReportedWithheld = true;
    const { origin } = withheld;
    const peer = formatAddress(withheld.peer);
    const reason =
      "the origin's rumor IDs have a large gap that only a signature can validate, and the peer does not verify signatures";
    this.parts.report(
      'warn',
      `not sending messages from "${origin}" to ${peer}: ${reason}; start the peer with -sign`,
      {
        origin,
        peer,
      },
    );
  }

  private async lookUp(address: Address): Promise<UdpPeer> {
    return this.book.intern(await resolveHost(address, this.socket.address), address.port);
  }

  private intern(peer: Peer | undefined): UdpPeer | undefined {
    return peer && this.book.intern(peer.host, peer.port);
  }

  private storedNode(): StoredNode {
    return {
      step: (act) => this.closing.aborted || this.runOrDefer(act),
      nameOf: (peer) => this.hostnames.nameOf(peer as UdpPeer) ?? formatAddress(peer),
      requestFlush: () => this.flushScheduler.requestFlush(),
      onSaved: () => {
        this.info.incarnation = (this.storage as NodeStorage).incarnation;
        this.onTurnEnd();
      },
      onFailure: (failure) => {
        this.failure = failure;
        queueMicrotask(() => this.close()); // it may be closing just now
      },
    };
  }

  private makeEndpoint(): Endpoint {
    const { info, settings, strategy, seed, memory, peers, signing, storage, connections } = this.parts;
    return new Endpoint({
      name: info.name,
      settings,
      simple: strategy.isSimple === true,
      memory,
      ...(storage === undefined ? {} : { storage: storage.openLog() }),
      strategy,
      ...(signing === undefined ? {} : { signing: () => signing }),
      peers,
      fileHost: () => this.disk,
      random: new Random(seed),
      address: info.gossipAddress,
      now: this.clock.now(),
      counters: this.counters,
      host: {
        send: (datagram, to) => this.path.send(datagram, to as UdpPeer),
        wakeAt: (deadline) => this.flushScheduler.wakeAt(deadline),
      },
      isSelf: (peer) => (peer as UdpPeer).isSelf,
      connections: { ...connections, open: (address) => this.intern(connections.open(address)) },
      wants: (kind) => this.wants(kind),
      emit: (event) => this.emit(event),
    });
  }

  private makeHostnameResolver(): HostnameResolver {
    return new HostnameResolver({
      resolve: (address) => this.lookUp(address),
      heardAt: (peer) => this.heardAt(peer),
      onMoved: (from, to) => {
        if (from !== undefined) this.runOrDefer((node) => node.removePeer(from));
        this.runOrDefer((node) => node.addPeer(to));
      },
      report: this.parts.report,
    });
  }

  private heardAt(peer: UdpPeer): number | undefined | 'gone' {
    const info = this.endpoint.node.listPeers().find((each) => each.peer === peer);
    return info?.configured ? info.heardAt : 'gone';
  }

  /** The peers that the address book must keep. */
  *pinnedPeers(): Iterable<UdpPeer> {
    yield* this.endpoint.node.neighbors as readonly UdpPeer[];
    yield* this.hostnames.peers();
  }
}

interface UdpNodeParts {
  readonly info: NodeInfo;
  readonly settings: Settings;
  readonly strategy: DisseminationFactory;
  readonly seed: number;
  readonly memory: number;
  readonly peers: readonly UdpPeer[];
  readonly socket: UdpSocket;
  readonly wrapSocket: ((socket: UdpSocket) => DatagramPath) | undefined;
  readonly book: AddressBook;
  readonly connections: Connections;
  readonly report: DiagnosticReporter;
  readonly directories: Directories;
  /** The blocks of the data directory, if there is one; owned by the node from now on. */
  readonly volume: Volume | undefined;
  /** Undefined for a node that does not sign. */
  readonly signing: SigningOptions | undefined;
  /** Its log on disk, if there is one; owned by the node from now on. */
  readonly storage: NodeStorage | undefined;
  /** The disk that it is on. */
  readonly logDisk: ObservedDisk | undefined;
}

/**
 * Schedules the steps of one node: one flush per event-loop turn however many datagrams came in it, and one timer for the
 * node's next deadline.
 */
export class FlushScheduler {
  private scheduledFlush: NodeJS.Immediate | undefined;
  private timer: NodeJS.Timeout | undefined;
  private armedFor = Number.POSITIVE_INFINITY;
  private isWakeDue = false;
  private stopped = false;

  constructor(
    private readonly flush: () => void,
    private readonly wake: () => void,
  ) {}

  /** Flushes at the end of this event-loop turn. */
  requestFlush(): void {
    if (this.scheduledFlush === undefined && !this.stopped) this.scheduledFlush = setImmediate(this.onTurnEnd);
  }

  /** Wakes at `deadline` (monotonic ms) at the latest. An earlier timer stays: it wakes for nothing and asks again. */
  wakeAt(deadline: number): void {
    if (deadline >= this.armedFor || this.stopped) return;
    clearTimeout(this.timer);
    this.armedFor = deadline;
    const wait = Math.ceil(deadline - performance.now());
    this.timer = setTimeout(this.onTimer, Math.min(Math.max(wait, 1), LONGEST_TIMER));
  }

  /** Nothing is flushed or woken until `start`. */
  stop(): void {
    this.stopped = true;
    clearTimeout(this.timer);
    clearImmediate(this.scheduledFlush);
    this.scheduledFlush = undefined;
    this.armedFor = Number.POSITIVE_INFINITY;
    this.isWakeDue = false;
  }

  /** Goes on after `stop`, with a flush, which also asks for the next wake-up. */
  start(): void {
    this.stopped = false;
    this.requestFlush();
  }

  private readonly onTurnEnd = (): void => {
    this.scheduledFlush = undefined;
    if (this.isWakeDue) this.wake();
    this.isWakeDue = false;
    this.flush();
  };

  /**
   * Timers come before the sockets in a turn of the event loop. A process that was suspended would take for lost the datagrams that wait in its
   * socket. So the node is woken at the turn's end.
   */
  private readonly onTimer = (): void => {
    this.armedFor = Number.POSITIVE_INFINITY;
    this.isWakeDue = true;
    this.requestFlush();
  };
}

/** Bytes that a datagram takes beside its own, here as in the system: there may be any number of empty ones. */
const DATAGRAM_OVERHEAD = 512;

/** The datagrams for a paused node: as many as its socket's buffer would hold. More are lost. */
export class Backlog {
  private datagrams: ReceivedDatagram[] = [];
  private size = 0;

  constructor(private readonly capacity: number = RECEIVE_BUFFER) {}

  put(datagram: ReceivedDatagram): void {
    const size = datagram.bytes.length + DATAGRAM_OVERHEAD;
    if (this.size + size > this.capacity) return;
    this.size += size;
    this.datagrams.push(datagram);
  }

  /** Removes and returns the datagrams, in the order in which they came. */
  take(): readonly ReceivedDatagram[] {
    const { datagrams } = this;
    this.datagrams = [];
    this.size = 0;
    return datagrams;
  }
}
