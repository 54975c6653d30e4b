// A node whose protocol is a program. An event goes in, and actions come out: datagrams, timers by name, accepted messages.
import type { Node } from '../../../core/node.js';
import type { Peer } from '../../../core/protocol/context.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import type { DatagramFormat } from '../../scenario/courses/course.js';
import type { ProgramAction, ProgramEvent, ProgramProcess, StartEvent } from '../stdio-protocol.js';
import type { NodeAddresses } from './node-addresses.js';

/** What a node of a program does to its surroundings. */
export interface ProgramNodeHost {
  readonly addresses: NodeAddresses;
  readonly format: DatagramFormat;
  /** A datagram leaves for another node. */
  send(data: Uint8Array, to: number): void;
  /** After each turn. May throw PROGRAM_FAILED. */
  onAnswer?(event: ProgramEvent, lines: readonly string[]): void;
  onPrinted(text: string): void;
  /** The program has failed in answer to an event: it takes no part any more. */
  onFailure(error: Error, event: ProgramEvent): void;
}

/** Datagrams that a node may send in one second: more than any network carries. Without a limit a program that answers each with two would never end. */
const MOST_DATAGRAMS = 20_000;

/** What the first event says beside the time. */
type StartFacts = Omit<StartEvent, 'event' | 'now' | 'peers'>;

/** One instance of a node that a program plays in a simulator. Every call is a turn of the node; times are ms of the network's time. */
export class ProgramNode implements Pick<Node, 'vectorVersion' | 'nextDeadline' | 'endTurn'> {
  /** What it holds is inferred from its traffic, not reported turn by turn. */
  readonly vectorVersion = 0;
  /** Those that the program knows from its events. */
  readonly neighbors: Peer[];
  private readonly timers = new NamedTimers();
  private now = 0;
  private isOver = false;
  /** Datagrams sent in the present second of the network's time. */
  private sent = 0;
  private second = 0;

  constructor(
    private readonly program: ProgramProcess,
    private readonly host: ProgramNodeHost,
    private readonly facts: StartFacts,
    neighbors: Iterable<Peer>,
  ) {
    this.neighbors = [...neighbors];
  }

  get nextDeadline(): number {
    return this.timers.next;
  }

  at(now: number): this {
    this.now = now;
    return this;
  }

  endTurn(): void {
    // What it sends has left already.
  }

  /** Its first turn. Returns false while the program has not begun to answer, which may take long: then this is to be called again. */
  start(): boolean {
    const peers = this.neighbors.map(({ port }) => this.host.addresses.textOf(port));
    const event = { event: 'start', now: this.now, ...this.facts, peers } as const;
    const hasBegun = this.program.begin(event);
    if (hasBegun) this.take(event);
    return hasBegun;
  }

  receive(bytes: Uint8Array, from: Peer): void {
    const { addresses, format } = this.host;
    const data = format.readdress(bytes, addresses.of(from.port));
    this.take({ event: 'datagram', now: this.now, from: addresses.textOf(from.port), data });
  }

  /** Fires the timers that are due. One that is set meanwhile is due in the next ms at the earliest, so this ends. */
  fireTimers(): void {
    for (let timer = this.timers.take(this.now); timer !== undefined; timer = this.timers.take(this.now))
      this.take({ event: 'timer', now: this.now, timer });
  }

  /** A user publishes a text, or sends it to the node `dest`. Returns why the program refuses that; undefined: it does not. */
  send(text: string, dest?: string): string | undefined {
    return this.take({ event: 'send', now: this.now, text, ...(dest !== undefined && { dest }) });
  }

  addPeer(peer: Peer): void {
    this.neighbors.push(peer);
    this.take({ event: 'peer', now: this.now, add: this.host.addresses.textOf(peer.port) });
  }

  removePeer(peer: Peer): void {
    this.neighbors.splice(this.neighbors.indexOf(peer), 1);
    this.take({ event: 'peer', now: this.now, remove: this.host.addresses.textOf(peer.port) });
  }

  /** The instance is over: the program gets no more events. */
  end(): void {
    if (this.isOver) return;
    this.isOver = true;
    this.program.end();
  }

  /** One turn of the program. Returns the reason of an error action. */
  private take(event: ProgramEvent): string | undefined {
    if (this.isOver) return undefined;
    try {
      const { lines, actions } = this.program.answer(event);
      this.host.onAnswer?.(event, lines);
      return this.apply(actions);
    } catch (error) {
      if (!(error instanceof PeersterError)) throw error; // a mistake of this program, not of the node's
      this.end();
      this.host.onFailure(error, event);
      return undefined;
    }
  }

  private apply(actions: readonly ProgramAction[]): string | undefined {
    let refusal: string | undefined;
    for (const action of actions) {
      if (action.kind === 'send') this.transmit(action.data, action.to);
      else if (action.kind === 'timer') this.timers.set(action.timer, this.deadlineIn(action.after));
      else if (action.kind === 'print') this.host.onPrinted(action.text);
      else if (action.kind === 'error') refusal = action.reason;
    }
    return refusal;
  }

  private deadlineIn(ms: number | undefined): number | undefined {
    return ms === undefined ? undefined : this.now + Math.max(1, ms);
  }

  private transmit(data: Uint8Array, to: string): void {
    const second = Math.floor(this.now / 1_000);
    if (second > this.second) this.sent = 0;
    this.second = second;
    if (++this.sent > MOST_DATAGRAMS)
      throw new PeersterError(
        'PROGRAM_FAILED',
        `${this.facts.name} sent more than ${MOST_DATAGRAMS} datagrams in one second and was killed`,
      );
    const node = this.host.addresses.nodeOf(to);
    if (node !== undefined) this.host.send(data, node);
  }
}

interface NamedTimer {
  readonly name: string;
  readonly at: number;
}

/** The timers of a program, each with a name. Times are ms of the network's time. */
export class NamedTimers {
  /** Those that are set, in the order in which they were. */
  private readonly timers = new Map<string, number>();
  private first: NamedTimer | undefined;

  /** When the next one is due; Infinity: none is set. */
  get next(): number {
    return this.first?.at ?? Number.POSITIVE_INFINITY;
  }

  /** Sets a timer anew; undefined cancels it. */
  set(name: string, at: number | undefined): void {
    this.timers.delete(name);
    if (at !== undefined) this.timers.set(name, at);
    if (this.first?.name === name) this.first = this.findFirst();
    else if (at !== undefined && at < this.next) this.first = { name, at };
  }

  /** Takes the next timer that is due by now; of several for one ms the one that was set first. */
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
