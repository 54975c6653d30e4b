// Lifecycle of the stdio nodes in an emulated network. Stdio nodes start, crash and restart like built-in nodes. Each
// instance pairs a `StdioNodeDriver`, which the simulator calls, with a `StdioNodeInstance`, which the API and reports
// read.

import type { NodeOptions } from '../../../core/node.js';
import type { Peer } from '../../../core/protocol/context.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import type { NodeEvent } from '../../../core/protocol/events.js';
import type { ClientCall, ClientPlaceholder } from '../../scenario/programs/commands.js';
import { courseOfProgram, type ExternalProgram } from '../../scenario/programs/external-program.js';
import type { Neighbors, PrintedLine } from '../engine.js';
import type { DatagramObserver, NetworkObservers, PacketObserver } from '../network-observer.js';
import { toNumericSettings } from '../numeric-settings.js';
import type { Time } from '../time.js';
import { ExternalNode, type ExternalNodeInit, ExternalNodeRecord } from './external-node.js';
import type { NodeAddresses } from './node-addresses.js';
import { type StdioDriverHost, StdioNodeDriver } from './stdio-driver.js';
import type { ProgramEvent, ProgramStarter, StepObserver } from './stdio-protocol.js';
import { TrafficInference } from './traffic-inference.js';

/** The hooks that add support for stdio nodes to an emulated engine. */
export interface StdioNodeSupport {
  readonly createStdioNodes: (network: StdioNodeHost, packetObservers: readonly PacketObserver[]) => StdioNodeLifecycle;
  /** Builds the program of a node that is about to be added, if necessary. Throws PROGRAM_FAILED or INVALID_REQUEST. */
  readonly prepareProgram: (program: ExternalProgram) => Promise<void>;
  /** Stops the programs that are not shared with other networks. */
  readonly closePrograms: () => Promise<void>;
}

/** The methods through which the emulated engine manages its stdio nodes. */
export type StdioNodeLifecycle = Pick<
  StdioNodeManager,
  'create' | 'at' | 'nodeOf' | 'finishStart' | 'onDown' | 'awaitPendingExits' | 'close'
>;

/** A no-op implementation for a network without stdio nodes. */
export const NO_STDIO_NODES: StdioNodeLifecycle = {
  create: () => undefined,
  at: () => undefined,
  nodeOf: () => undefined,
  finishStart: () => {},
  onDown: () => {},
  awaitPendingExits: async () => {},
  close: () => {},
};

/** The part of the emulated engine that stdio nodes use. */
export interface StdioNodeHost {
  readonly seed: number;
  /** The emulator's clock. See `VirtualTime` for the two additional methods. */
  readonly time: Time & { requestPause(): void; keepRunning(): () => void };
  readonly names: readonly string[];
  /** The synthetic addresses by which programs refer to nodes. */
  readonly addresses: NodeAddresses;
  readonly observers: NetworkObservers;
  find(name: string): number | undefined;
  observeDatagrams(observer: DatagramObserver): void;
  programOf(node: number): ExternalProgram | undefined;
  areLinked(a: number, b: number): boolean;
  neighbors(node: number): Neighbors;
  /** Returns the simulator's peer object for a node. */
  peer(node: number): Peer;
  act<T>(node: number, command: () => T): T;
  /** Sends a datagram from the node that is executing the current step. */
  transmit(data: Uint8Array, to: Peer, bytes: number): void;
  /** Adds a note to the run's digest. */
  note(what: string): void;
  shutDown(node: number): void;
}

/**
 * Manages the stdio nodes of an emulated network. As with external nodes on real sockets, their state is inferred from
 * their traffic or output.
 */
export class StdioNodeManager {
  private readonly inference: TrafficInference;
  private readonly instances = new Map<number, StdioNodeInstance>();
  /** Number of instances started so far, by node index. */
  private readonly counts = new Map<number, number>();
  /**
   * The error from the most recently created node, if it failed to start. The error is stored until `finishStart`,
   * because a node cannot be shut down before the engine has registered it.
   */
  private startFailure: { readonly node: number; readonly error: Error } | undefined;

  constructor(
    private readonly network: StdioNodeHost,
    private readonly starter: ProgramStarter,
    packetObservers: readonly PacketObserver[],
    private readonly stepObserver: StepObserver | undefined,
  ) {
    const links = {
      addressOf: (node: number) => network.addresses.of(node),
      observe: (observer: DatagramObserver) => network.observeDatagrams(observer),
    };
    this.inference = new TrafficInference(network, links, network.observers);
    for (const observer of packetObservers) this.inference.observePackets(observer);
  }

  /** Creates a new instance of a stdio node without running its first step. Returns undefined for a built-in node. */
  create(index: number, options: NodeOptions): StdioNodeDriver | undefined {
    const program = this.network.programOf(index);
    if (program === undefined) return undefined;
    const { starter, network } = this;
    const { addresses } = network;
    const host: StdioDriverHost = {
      addresses,
      format: courseOfProgram(program).datagrams,
      send: (data, to) => {
        if (network.areLinked(index, to)) network.transmit(data, network.peer(to), data.length);
      },
      onResponse: (event, lines) => this.stepObserver?.add(options.name, event, lines),
      onPrinted: (text) => this.onPrinted(index, text),
      onFailure: (error, event) => this.onFailure(index, error, event),
    };
    const { name, settings, simple, random, peers } = options;
    const init = {
      name,
      address: addresses.format(index),
      seed: random.next(),
      simple,
      settings: toNumericSettings(settings),
    };
    const node = new StdioNodeDriver(starter.start(program), host, init, peers);
    this.instances.set(index, this.createInstance(index, program, node, options));
    return node;
  }

  /** Returns the current or most recent instance of a stdio node, or undefined for a built-in node. */
  at(node: number): StdioNodeInstance | undefined {
    return this.instances.get(node);
  }

  /** Returns the index of the node with the given synthetic address, if that node exists. */
  nodeOf({ host, port }: Peer): number | undefined {
    const node = this.network.addresses.nodeOf(`${host}:${port}`);
    return node === undefined || this.network.names[node] === undefined ? undefined : node;
  }

  /**
   * Completes a node's start after the engine has registered the node. If the first step failed, shuts the node down
   * and throws PROGRAM_FAILED.
   */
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

  /** Shuts down the nodes whose programs have exited between steps. Does not wait for a program that is running. */
  async awaitPendingExits(): Promise<void> {
    for (const { driver } of this.instances.values()) await driver.reportPendingExit();
  }

  close(): void {
    for (const instance of this.instances.values()) instance.end();
  }

  private createInstance(
    index: number,
    program: ExternalProgram,
    node: StdioNodeDriver,
    options: NodeOptions,
  ): StdioNodeInstance {
    const { network, starter } = this;
    const { addresses } = network;
    const { name, simple, peers, now } = options;
    const count = this.counts.get(index) ?? 0;
    this.counts.set(index, count + 1);
    const configured = Array.from(peers, ({ port }) => addresses.of(port));
    const record = new ExternalNodeRecord(simple, configured);
    return new StdioNodeInstance(node, index, network, {
      name,
      incarnationId: `${network.seed}-${index}-${count}`,
      gossipAddress: addresses.format(index),
      startTime: network.time.toWall(now),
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

  private onFailure(node: number, error: Error, event: ProgramEvent | undefined): void {
    if (event !== undefined) this.stepObserver?.fail?.(this.network.names[node] as string, event, error);
    const instance = this.instances.get(node);
    if (instance !== undefined) instance.failure = error.message;
    if (event?.event === 'start') this.startFailure = { node, error };
    else this.network.shutDown(node);
  }
}

/** Maximum number of output lines to keep for each instance. */
const MAX_OUTPUT_LINES = 1_000;

/** One instance of a stdio node, as seen by the API and by reports. */
export class StdioNodeInstance extends ExternalNode {
  /** The most recent output lines, oldest first. */
  readonly printed: PrintedLine[] = [];

  constructor(
    readonly driver: StdioNodeDriver,
    index: number,
    protected override readonly network: StdioNodeHost,
    init: ExternalNodeInit,
  ) {
    super(network, index, init);
  }

  /**
   * Returns whether the node supports a client option. Stdio nodes can send only rumors and private messages, so only
   * `text` and `dest` are supported.
   */
  supports(placeholder: ClientPlaceholder): boolean {
    return placeholder === 'text' || placeholder === 'dest';
  }

  async callClient({ text, dest, ...others }: ClientCall): Promise<void> {
    if (text === undefined || Object.values(others).some((value) => value !== undefined))
      throw new PeersterError(
        'UNSUPPORTED',
        `${this.name} is a stdio node and does not support file sharing; to share files, run it on UDP sockets`,
      );
    this.send(text, dest);
  }

  protected override submit(text: string): undefined {
    this.send(text);
  }

  protected onEvent(event: NodeEvent): void {
    this.network.observers.onEvent(this.network.time.now, this.index, event);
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
    this.network.shutDown(this.index);
  }

  override addLines(lines: readonly string[]): void {
    const at = this.network.time.now;
    this.printed.push(...lines.map((text) => ({ at, text })));
    this.printed.splice(0, this.printed.length - MAX_OUTPUT_LINES);
    super.addLines(lines);
  }

  /** Stops the instance and rejects all pending waits with CLOSED. */
  end(): void {
    this.stopController.abort(new PeersterError('CLOSED', this.failure ?? `${this.name} exited`));
    this.driver.end();
  }

  /**
   * Passes a message to the program. Throws PROGRAM_FAILED if the program rejects the message, and CLOSED if the
   * program fails.
   */
  private send(text: string, dest?: string): void {
    const rejection = this.network.act(this.index, () => this.driver.send(text, dest));
    this.ending.throwIfAborted();
    if (rejection !== undefined)
      throw new PeersterError('PROGRAM_FAILED', `${this.name} rejected the message: ${rejection}`);
  }
}
