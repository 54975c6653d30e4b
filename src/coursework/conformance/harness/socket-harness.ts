// The real-time harness. The node under test runs as a separate process, and each scripted peer is a UDP socket on the
// loopback interface.
import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { enlargeBuffers } from '../../../node/udp/udp-socket.js';
import { arePortsFree, ExternalPrograms, launchOptionsFor } from '../../../testbed/builds/external-programs.js';
import { EventLoopLag } from '../../../testbed/checker/machine/machine-monitor.js';
import { isPortOpen } from '../../../testbed/launchers/open-ports.js';
import type { ClientCall } from '../../../testbed/scenario/programs/commands.js';
import type { ExternalProgram } from '../../../testbed/scenario/programs/external-program.js';
import { nodeExitedError, type ProcessHandle, programFailedError } from '../../../testbed/supervisor/process-handle.js';
import type { ProcessExit } from '../../../testbed/supervisor/protocol.js';
import { SHARED_FILES } from '../fixtures.js';
import { InconclusiveError } from '../requirement.js';
import {
  type CheckSetup,
  Harness,
  type HarnessOptions,
  SCRIPTED_PEER_COUNT,
  selectConfiguredPeers,
  TESTED_NODE_NAME,
} from './harness.js';

/**
 * Creates harnesses that run the node and its client as processes. A supervisor ensures that none of these processes
 * outlives the checker, even if the checker crashes.
 */
export class SocketHarnessFactory {
  readonly programs = new ExternalPrograms();
  readonly program: ExternalProgram;

  constructor(readonly options: HarnessOptions) {
    this.program = { ...options.program, interface: 'sockets', isInPlace: false };
  }

  /**
   * Allocates ports, sockets and a working directory for a new harness. The node starts when the caller calls `start`.
   *
   * @param seed Seed for the node's random choices.
   * @throws PeersterError with code PROGRAM_FAILED or INVALID_REQUEST if the program cannot be prepared.
   */
  async open(setup: CheckSetup, seed: number): Promise<Harness> {
    const { freePorts } = this.programs;
    const ports = [await freePorts.take(), await freePorts.take()] as const;
    const sockets = await Promise.all(Array.from({ length: SCRIPTED_PEER_COUNT }, openSocket));
    const directory = await this.programs.createDirectory({
      ...this.program,
      files: setup.sharesFiles === true ? SHARED_FILES : {},
    });
    return new SocketHarness(this, { setup, seed, ports, sockets, directory });
  }

  close(): Promise<void> {
    return this.programs.close();
  }
}

async function openSocket(): Promise<Socket> {
  // Ignore socket errors. They mean that the node has exited, which the harness detects from the process.
  const socket = createSocket('udp4').on('error', () => {});
  socket.bind(0, '127.0.0.1');
  await once(socket, 'listening');
  enlargeBuffers(socket);
  return socket;
}

/** Settings and resources for one run of the node. */
interface SocketNodeResources {
  readonly setup: CheckSetup;
  readonly seed: number;
  /** The node's gossip port and UIPort, which were free when they were allocated. */
  readonly ports: readonly [gossip: number, ui: number];
  /** One UDP socket for each scripted peer. */
  readonly sockets: readonly Socket[];
  readonly directory: string;
}

/** Interval for polling whether the node has opened its ports, in milliseconds. */
const POLL_INTERVAL_MS = 10;
/** Sampling interval for event-loop lag, in milliseconds. */
const LAG_SAMPLE_INTERVAL_MS = 20;

class SocketHarness extends Harness {
  protected readonly clientUnderTest: 'the client' | undefined;
  private readonly startedAt = performance.now();
  private readonly eventLoop = new EventLoopLag(LAG_SAMPLE_INTERVAL_MS);
  private process: ProcessHandle | undefined;
  /** Resolves the pending `waitForEvent` call early. */
  private wake = (): void => {};

  constructor(
    private readonly factory: SocketHarnessFactory,
    private readonly resources: SocketNodeResources,
  ) {
    const { ports, sockets, directory } = resources;
    super(
      factory.options,
      `127.0.0.1:${ports[0]}`,
      sockets.map((socket) => `127.0.0.1:${socket.address().port}`),
      directory,
    );
    this.clientUnderTest = factory.program.client ? 'the client' : undefined;
  }

  get now(): number {
    return performance.now() - this.startedAt;
  }

  override get lag(): number {
    return this.eventLoop.maxLag();
  }

  /**
   * Runs a client command. Peerster's own client is trusted, so it bypasses the sandbox and the supervisor's client
   * queue.
   *
   * @throws InconclusiveError if the client command has no placeholder for one of the call's arguments.
   */
  async tryClient(call: ClientCall): Promise<ProcessExit> {
    const { program, programs } = this.factory;
    const { directory } = this;
    const { client } = this.options;
    const missing = Object.keys(call).find((placeholder) => !client.has(placeholder));
    if (missing !== undefined)
      throw new InconclusiveError(`the client command has no {${missing}} placeholder`, { kind: 'no-placeholder' });
    const argv = client.expand({ ui: String(this.resources.ports[1]), name: TESTED_NODE_NAME, ...call });
    this.record({ kind: 'client', text: argv.slice(1).join(' ') });
    // Peerster's own client runs outside the sandbox, so it must not start in the node's directory. There, it could
    // load a library that the student has submitted, and run that code without the sandbox.
    if (this.clientUnderTest === undefined)
      return programs.supervisor.launch({ argv }).exitWithin(program.limits.client);
    return programs.supervisor.runClient({ argv, ...launchOptionsFor(program, directory) }, program.limits.client);
  }

  async close(): Promise<void> {
    this.eventLoop.stop();
    await this.process?.kill();
    for (const socket of this.resources.sockets) socket.close();
    await this.factory.programs.removeDirectory(this.directory);
  }

  override async hasPortConflict(): Promise<boolean> {
    return !(await arePortsFree(this.resources.ports));
  }

  protected async startNode(): Promise<void> {
    const { program, programs } = this.factory;
    for (const [number, socket] of this.resources.sockets.entries())
      socket.on('message', (bytes, { address, port }) => {
        this.onDatagram(number, new Uint8Array(bytes), `${address}:${port}`);
        this.wake();
      });
    const onLines = (lines: readonly string[]): void => {
      for (const line of lines) this.onLine(line);
      this.wake();
    };
    const process = programs.supervisor.launch(
      { argv: this.argv(), reportsLines: 'all', ...launchOptionsFor(program, this.directory) },
      onLines,
    );
    this.process = process;
    void process.exited.then((exit) => {
      this.onExit(
        process.hasStarted ? (exit.crash ?? exit.reason) : `cannot start the node: ${exit.reason}`,
        nodeExitedError('the node', exit).message,
      );
      this.wake();
    });
    await this.waitUntilStarted(process);
  }

  protected send(bytes: Uint8Array, from: number): void {
    this.resources.sockets[from]?.send(bytes, this.resources.ports[0], '127.0.0.1');
  }

  protected waitForEvent(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, ms);
      this.wake = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }

  protected after(ms: number, callback: () => void): () => void {
    const timer = setTimeout(() => this.exitReason ?? callback(), ms);
    return () => clearTimeout(timer);
  }

  /**
   * Returns the node's command line. Each flag that the check needs is substituted for its placeholder, or is appended
   * if the command has no such placeholder.
   */
  private argv(): readonly string[] {
    const { node } = this.options;
    const { setup, ports, seed } = this.resources;
    const { simple = false, rtimer } = setup;
    const flags = [
      ...(simple && !node.has('simple') ? ['-simple'] : []),
      ...(rtimer === undefined || node.has('rtimer') ? [] : [`-rtimer=${rtimer}`]),
    ];
    const peers = selectConfiguredPeers(
      setup,
      this.address,
      this.peers.map(({ address }) => address),
    );
    const nodeConfig = { name: TESTED_NODE_NAME, gossip: this.address, ui: ports[1], peers, seed, isSimple: simple };
    const { antiEntropy } = this.deadlines.profile;
    return node.append(...flags).forNode({ ...nodeConfig, routeRumorInterval: (rtimer ?? 0) * 1_000, antiEntropy });
  }

  private async waitUntilStarted(process: ProcessHandle): Promise<void> {
    const { ports } = this.resources;
    const { start } = this.factory.program.limits;
    while (this.exitReason === undefined) {
      const isUp = await isPortOpen(ports[0], 'udp');
      // Proceed after the timeout even if the UIPort is still closed. Only the checks that use the client will be
      // inconclusive.
      const isReady = isUp && (!this.options.node.has('ui') || (await isPortOpen(ports[1], 'any')));
      if (isReady || (isUp && this.now > start)) return;
      if (this.now > start) {
        const reason = `not listening on its gossip address ${this.address} after ${start / 1_000} s`;
        this.failures.push(programFailedError('the node', { reason, lines: await process.output() }).message);
        throw new InconclusiveError(`the node was ${reason}`);
      }
      await this.waitForEvent(POLL_INTERVAL_MS);
    }
  }
}
