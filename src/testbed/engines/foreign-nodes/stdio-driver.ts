// The driver of a stdio node in the emulator. The driver turns the simulator's calls into events for the external
// program and applies the actions that the program returns: datagrams, named timers, output lines and errors.
import type { Node } from '../../../core/node.js';
import type { Peer } from '../../../core/protocol/context.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import type { DatagramFormat } from '../../scenario/programs/courses/course.js';
import type { NodeAddresses } from './node-addresses.js';
import type { ProgramAction, ProgramEvent, ProgramProcess, StartEvent } from './stdio-protocol.js';

/** The services and callbacks that a `StdioNodeDriver` needs from its network. */
export interface StdioDriverHost {
  readonly addresses: NodeAddresses;
  readonly format: DatagramFormat;
  /** Sends a datagram to the node with index `to`. */
  send(data: Uint8Array, to: number): void;
  /** Called after each step with the program's response lines. May throw PROGRAM_FAILED to stop the node. */
  onResponse?(event: ProgramEvent, lines: readonly string[]): void;
  onPrinted(text: string): void;
  /** Called if the program fails while handling `event`, or between steps. The program receives no further events. */
  onFailure(error: Error, event?: ProgramEvent): void;
}

/**
 * Maximum number of datagrams that a stdio node may send per virtual second. Legitimate traffic stays far below this
 * limit. Without a limit, a run would never finish if a program sent two replies to every datagram.
 */
const MAX_DATAGRAMS_PER_SECOND = 20_000;

/** The fields of the start event that do not depend on the time or the current links. */
type StartParameters = Omit<StartEvent, 'event' | 'now' | 'peers'>;

/**
 * The members of `Node` that the emulator uses on every node. The emulator casts a driver to `Node`, so this type makes
 * the compiler check that the driver has them. Members whose signatures differ from those in `Node` are listed
 * separately.
 */
type SimulatedCore = Pick<Node, 'vectorVersion' | 'nextDeadline' | 'endIteration'> &
  Record<keyof Pick<Node, 'advanceTo' | 'neighbors' | 'addPeer' | 'removePeer'>, unknown>;

/**
 * Drives one instance of a stdio node, in place of the core's `Node`. Each event is one step of the program. Times are
 * network times in milliseconds.
 */
export class StdioNodeDriver implements SimulatedCore {
  /** Always 0, because a stdio node's version vector is inferred from its traffic or output. */
  readonly vectorVersion = 0;
  /** The peers that the program has been notified of. */
  readonly neighbors: Peer[];
  private readonly timers = new NamedTimers();
  private now = 0;
  private isStopped = false;
  /** Number of datagrams sent in the current second of network time. */
  private sent = 0;
  private second = 0;

  constructor(
    private readonly program: ProgramProcess,
    private readonly host: StdioDriverHost,
    private readonly parameters: StartParameters,
    neighbors: Iterable<Peer>,
  ) {
    this.neighbors = [...neighbors];
  }

  get nextDeadline(): number {
    return this.timers.next;
  }

  /** Sets the time of the next step. The simulator calls this method as `Node.advanceTo`, so the names must match. */
  advanceTo(now: number): this {
    this.now = now;
    return this;
  }

  endIteration(): void {
    // Nothing to flush, because the driver sends datagrams immediately.
  }

  /**
   * Runs the program's first step. Startup can be slow, so this method returns false until the program begins to
   * respond; the caller must then call it again.
   */
  start(): boolean {
    const peers = this.neighbors.map(({ port }) => this.host.addresses.format(port));
    const event = { event: 'start', now: this.now, ...this.parameters, peers } as const;
    const hasStarted = this.program.begin(event);
    if (hasStarted) this.runStep(event);
    return hasStarted;
  }

  receive(bytes: Uint8Array, from: Peer): void {
    const { addresses, format } = this.host;
    const data = format.readdress(bytes, addresses.of(from.port));
    this.runStep({ event: 'datagram', now: this.now, from: addresses.format(from.port), data });
  }

  /** Fires all due timers. The loop terminates because a new timer is due at least 1 ms later. */
  fireTimers(): void {
    for (let timer = this.timers.take(this.now); timer !== undefined; timer = this.timers.take(this.now))
      this.runStep({ event: 'timer', now: this.now, timer });
  }

  /**
   * Asks the program to publish a message, or to send it privately to `dest`. Returns the reason if the program rejects
   * the message.
   */
  send(text: string, dest?: string): string | undefined {
    return this.runStep({ event: 'send', now: this.now, text, ...(dest !== undefined && { dest }) });
  }

  addPeer(peer: Peer): void {
    this.neighbors.push(peer);
    this.runStep({ event: 'peer', now: this.now, add: this.host.addresses.format(peer.port) });
  }

  removePeer(peer: Peer): void {
    // If the peer added this node with AddPeer, the peer is not in `neighbors`. Send the event anyway, because the
    // program may have discovered the peer from its packets.
    if (this.neighbors.includes(peer)) this.neighbors.splice(this.neighbors.indexOf(peer), 1);
    this.runStep({ event: 'peer', now: this.now, remove: this.host.addresses.format(peer.port) });
  }

  /** Reports a failure if the program has exited since its last step. Otherwise, only the next step would notice. */
  async reportPendingExit(): Promise<void> {
    const error = this.isStopped ? undefined : await this.program.findExit?.();
    if (error !== undefined && !this.isStopped) this.host.onFailure(error);
  }

  /** Stops the instance. The program receives no further events. */
  end(): void {
    if (this.isStopped) return;
    this.isStopped = true;
    this.program.end();
  }

  /** Runs one step of the program. Returns the reason from the program's error action, if any. */
  private runStep(event: ProgramEvent): string | undefined {
    if (this.isStopped) return undefined;
    try {
      const { lines, actions } = this.program.respond(event);
      this.host.onResponse?.(event, lines);
      return this.apply(actions);
    } catch (error) {
      // Other errors are bugs in the testbed, not failures of the node.
      if (!(error instanceof PeersterError)) throw error;
      this.end();
      this.host.onFailure(error, event);
      return undefined;
    }
  }

  private apply(actions: readonly ProgramAction[]): string | undefined {
    let rejection: string | undefined;
    for (const action of actions) {
      if (action.kind === 'send') this.transmit(action.data, action.to);
      else if (action.kind === 'timer') this.timers.set(action.timer, this.deadlineIn(action.after));
      else if (action.kind === 'print') this.host.onPrinted(action.text);
      else if (action.kind === 'error') rejection = action.reason;
    }
    return rejection;
  }

  private deadlineIn(ms: number | undefined): number | undefined {
    return ms === undefined ? undefined : this.now + Math.max(1, ms);
  }

  private transmit(data: Uint8Array, to: string): void {
    const second = Math.floor(this.now / 1_000);
    if (second > this.second) this.sent = 0;
    this.second = second;
    if (++this.sent > MAX_DATAGRAMS_PER_SECOND)
      throw new PeersterError(
        'PROGRAM_FAILED',
        `${this.parameters.name} sent more than ${MAX_DATAGRAMS_PER_SECOND} datagrams in one second and was killed`,
      );
    const node = this.host.addresses.nodeOf(to);
    if (node !== undefined) this.host.send(data, node);
  }
}

interface NamedTimer {
  readonly name: string;
  readonly at: number;
}

/** The named timers of a stdio node. Times are network times in milliseconds. */
export class NamedTimers {
  /** Deadlines of the pending timers by name, in the order in which the timers were set. */
  private readonly timers = new Map<string, number>();
  private first: NamedTimer | undefined;

  /** Deadline of the earliest timer, or Infinity if no timer is set. */
  get next(): number {
    return this.first?.at ?? Number.POSITIVE_INFINITY;
  }

  /** Sets or resets a timer. An undefined deadline cancels the timer. */
  set(name: string, at: number | undefined): void {
    this.timers.delete(name);
    if (at !== undefined) this.timers.set(name, at);
    if (this.first?.name === name) this.first = this.findFirst();
    else if (at !== undefined && at < this.next) this.first = { name, at };
  }

  /** Removes the earliest timer that is due at `now` and returns its name. Ties go to the timer that was set first. */
  take(now: number): string | undefined {
    if (this.next > now) return undefined;
    const { name } = this.first as NamedTimer;
    this.set(name, undefined);
    return name;
  }

  private findFirst(): NamedTimer | undefined {
    let first: NamedTimer | undefined;
    for (const [name, at] of this.timers) if (first === undefined || at < first.at) first = { name, at };
    return first;
  }
}
