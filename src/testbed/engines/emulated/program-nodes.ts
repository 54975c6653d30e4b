// The nodes of an emulated network that are programs: they start, crash and come back with the others, each as one instance of its program.

import type { NodeOptions } from '../../../core/node.js';
import type { Peer } from '../../../core/protocol/context.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import type { NodeEvent } from '../../../core/protocol/events.js';
import type { ClientCall, ClientPlaceholder } from '../../scenario/programs/commands.js';
import { courseOf, type ExternalProgram } from '../../scenario/programs/external-program.js';
import type { Neighbors, PrintedLine } from '../engine.js';
import { ExternalNode, type ExternalNodeFacts, ExternalNodeRecord } from '../external-node.js';
import { TrafficInference } from '../inference/traffic-inference.js';
import type { DatagramObserver, NetworkObservers, PacketObserver } from '../network-observer.js';
import type { ProgramEvent, ProgramStarter, TurnObserver } from '../stdio-protocol.js';
import type { NodeAddresses } from './node-addresses.js';
import { ProgramNode, type ProgramNodeHost } from './program-node.js';
import type { VirtualTime } from './virtual-time.js';

/** What lets external programs be nodes of an emulated network. */
export interface OpenedPrograms {
  readonly createProgramNodes: (
    network: ProgramNetwork,
    packetObservers: readonly PacketObserver[],
  ) => EmulatedPrograms;
  /** Builds a program for a node that is to be added, if that is not done yet. Throws PROGRAM_FAILED, INVALID_REQUEST. */
  readonly prepareProgram: (program: ExternalProgram) => Promise<void>;
  /** Ends the programs that belong to this network alone. */
  readonly closePrograms: () => Promise<void>;
}

/** The nodes of an emulated network that are external programs, as it uses them. */
export type EmulatedPrograms = Pick<ProgramNodes, 'create' | 'at' | 'nodeOf' | 'finishStart' | 'onDown' | 'close'>;

/** There are none. */
export const NO_PROGRAMS: EmulatedPrograms = {
  create: () => undefined,
  at: () => undefined,
  nodeOf: () => undefined,
  finishStart: () => {},
  onDown: () => {},
  close: () => {},
};

/** The part of an emulated network that its external nodes need. */
export interface ProgramNetwork {
  readonly seed: number;
  readonly time: VirtualTime;
  readonly names: readonly string[];
  /** Those by which programs know the nodes. */
  readonly addresses: NodeAddresses;
  readonly observers: NetworkObservers;
  find(name: string): number | undefined;
  observeDatagrams(observer: DatagramObserver): void;
  programOf(node: number): ExternalProgram | undefined;
  areLinked(a: number, b: number): boolean;
  neighbors(node: number): Neighbors;
  /** The address of a node for the simulator. */
  peer(node: number): Peer;
  act<T>(node: number, command: () => T): T;
  /** A datagram leaves the node whose turn it is. */
  transmit(data: Uint8Array, to: Peer, bytes: number): void;
  /** Notes something that belongs to the run in its digest. */
  note(what: string): void;
  shutDown(node: number): void;
}

/** The nodes of an emulated network that are external programs. What they hold is inferred from their traffic, as on real sockets. */
export class ProgramNodes {
  private readonly inference: TrafficInference;
  private readonly instances = new Map<number, ProgramInstance>();
  /** How many instances of a node have begun. */
  private readonly counts = new Map<number, number>();
  /** Of the node that was created last: it can be shut down only when its network has it. */
  private startFailure: { readonly node: number; readonly error: Error } | undefined;

  constructor(
    private readonly network: ProgramNetwork,
    private readonly starter: ProgramStarter,
    packetObservers: readonly PacketObserver[],
    private readonly turns: TurnObserver | undefined,
  ) {
    const links = {
      addressOf: (node: number) => network.addresses.of(node),
      observe: (observer: DatagramObserver) => network.observeDatagrams(observer),
    };
    this.inference = new TrafficInference(network, links, network.observers);
    for (const observer of packetObservers) this.inference.observePackets(observer);
  }

  /** Begins an instance; undefined for a node of this program. The node has not had its first turn yet. */
  create(index: number, options: NodeOptions): ProgramNode | undefined {
    const program = this.network.programOf(index);
    if (program === undefined) return undefined;
    const { starter, network } = this;
    const { addresses } = network;
    const host: ProgramNodeHost = {
      addresses,
      format: courseOf(program).datagrams,
      send: (data, to) => {
        if (network.areLinked(index, to)) network.transmit(data, network.peer(to), data.length);
      },
      onAnswer: (event, lines) => this.turns?.add(options.name, event, lines),
      onPrinted: (text) => this.onPrinted(index, text),
      onFailure: (error, event) => this.onFailure(index, error, event),
    };
    const { name, settings, simple, random, peers } = options;
    const facts = { name, address: addresses.textOf(index), seed: random.next(), simple, settings };
    const node = new ProgramNode(starter.start(program), host, facts, peers);
    this.instances.set(index, this.createInstance(index, program, node, options));
    return node;
  }

  /** The present instance of a node, or the last one; undefined for a node of this program. */
  at(node: number): ProgramInstance | undefined {
    return this.instances.get(node);
  }

  /** The node that programs know by this address. */
  nodeOf({ host, port }: Peer): number | undefined {
    const node = this.network.addresses.nodeOf(`${host}:${port}`);
    return node === undefined || this.network.names[node] === undefined ? undefined : node;
  }

  /** To be called once the network has a node that was created. Throws PROGRAM_FAILED for one that failed in its first turn; it is down then. */
  finishStart(): void {
    const { startFailure } = this;
    this.startFailure = undefined;
    if (startFailure === undefined) return;
    this.network.shutDown(startFailure.node);
    throw startFailure.error;
  }

  onDown(node: number): void {
    this.instances.get(node)?.end();
  }

  close(): void {
    for (const instance of this.instances.values()) instance.end();
  }

  private createInstance(
    index: number,
    program: ExternalProgram,
    node: ProgramNode,
    options: NodeOptions,
  ): ProgramInstance {
    const { network, starter } = this;
    const { addresses } = network;
    const { name, simple, peers, now } = options;
    const count = this.counts.get(index) ?? 0;
    this.counts.set(index, count + 1);
    const configured = Array.from(peers, ({ port }) => addresses.of(port));
    const record = new ExternalNodeRecord(simple, configured);
    return new ProgramInstance(node, index, network, {
      name,
      incarnationId: `${network.seed}-${index}-${count}`,
      gossipAddress: addresses.textOf(index),
      startTime: network.time.wall(now),
      directory: starter.directoryOf(program),
      clientTimeout: program.limits.client,
      record,
      inferredState: this.inference.inferState(index, record, program.deliveryPattern),
    });
  }

  private onPrinted(node: number, text: string): void {
    this.network.note(`print ${node} ${text}`);
    this.instances.get(node)?.addLines([text]);
  }

  private onFailure(node: number, error: Error, event: ProgramEvent): void {
    this.turns?.fail?.(this.network.names[node] as string, event, error);
    const instance = this.instances.get(node);
    if (instance !== undefined) instance.failure = error.message;
    if (event.event === 'start') this.startFailure = { node, error };
    else this.network.shutDown(node);
  }
}

/** Printed lines that are kept. */
const MOST_LINES = 1_000;

/** One instance of an external node in virtual time, as the API and reports see it. */
export class ProgramInstance extends ExternalNode {
  /** Its last lines. */
  readonly printed: PrintedLine[] = [];

  constructor(
    private readonly node: ProgramNode,
    number: number,
    protected override readonly network: ProgramNetwork,
    facts: ExternalNodeFacts,
  ) {
    super(network, number, facts);
  }

  /** A user can ask a program to publish a text, or to send it to one node. */
  supports(placeholder: ClientPlaceholder): boolean {
    return placeholder === 'text' || placeholder === 'dest';
  }

  async callClient({ text, dest, ...others }: ClientCall): Promise<void> {
    if (text === undefined || Object.values(others).some((value) => value !== undefined))
      throw new PeersterError(
        'UNSUPPORTED',
        `${this.name} is a stdio node and does not support file sharing; send only messages, or run it on UDP sockets`,
      );
    this.send(text, dest);
  }

  protected override give(text: string): undefined {
    this.send(text);
  }

  protected onEvent(event: NodeEvent): void {
    this.network.observers.onEvent(this.network.time.now, this.number, event);
  }

  override onChange(listener: () => void): () => void {
    return super.onChange(() => {
      this.network.time.requestPause();
      listener();
    });
  }

  override beginWait(): () => void {
    return this.network.time.keepRunning();
  }

  async terminate(): Promise<void> {
    this.network.shutDown(this.number);
  }

  override addLines(lines: readonly string[]): void {
    const at = this.network.time.now;
    this.printed.push(...lines.map((text) => ({ at, text })));
    this.printed.splice(0, this.printed.length - MOST_LINES);
    super.addLines(lines);
  }

  /** It has crashed or ended: rejects all waits. */
  end(): void {
    this.ender.abort(new PeersterError('CLOSED', this.failure ?? `${this.name} exited`));
    this.node.end();
  }

  /** Throws PROGRAM_FAILED where the program refuses the text, and CLOSED where it fails. */
  private send(text: string, dest?: string): void {
    const refusal = this.network.act(this.number, () => this.node.send(text, dest));
    this.ending.throwIfAborted();
    if (refusal !== undefined)
      throw new PeersterError('PROGRAM_FAILED', `${this.name} rejected the message: ${refusal}`);
  }
}
