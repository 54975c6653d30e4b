// The virtual-time harness for stdio nodes. The clock does not advance while the node computes a step, so the speed of
// the machine does not affect the protocol deadlines.
import { setImmediate } from 'node:timers/promises';
import { COURSE_MODE } from '../../../core/protocol/node-mode.js';
import { settings } from '../../../core/protocol/settings.js';
import { VirtualPeer } from '../../../testbed/engines/emulated/node-table.js';
import { ActionQueue } from '../../../testbed/engines/emulated/virtual-time.js';
import { NodeAddresses } from '../../../testbed/engines/foreign-nodes/node-addresses.js';
import { StdioNodeDriver } from '../../../testbed/engines/foreign-nodes/stdio-driver.js';
import { toNumericSettings } from '../../../testbed/engines/numeric-settings.js';
import { ProgramPool } from '../../../testbed/launchers/stdio/program-pool.js';
import type { ClientCall } from '../../../testbed/scenario/programs/commands.js';
import { courseOfProgram } from '../../../testbed/scenario/programs/external-program.js';
import { splitFailureMessage } from '../../../testbed/supervisor/process-handle.js';
import type { ProcessExit } from '../../../testbed/supervisor/protocol.js';
import {
  type CheckSetup,
  Harness,
  type HarnessOptions,
  SCRIPTED_PEER_COUNT,
  selectConfiguredPeers,
  TESTED_NODE_NAME,
} from './harness.js';

const addresses = new NodeAddresses();
/** Address indexes of the scripted peers. The node under test has index 0. */
const PEER_INDEXES = Array.from({ length: SCRIPTED_PEER_COUNT }, (_, peer) => peer + 1);

/** Simulated latency from a scripted peer to the node, in milliseconds. */
const LATENCY_MS = 5;

/** Creates harnesses for a stdio node, one at a time. If the program is reusable, all harnesses share one process. */
export class StdioHarnessFactory {
  private readonly pool = new ProgramPool();

  constructor(private readonly options: HarnessOptions) {
    this.pool.pinToOneCpu();
  }

  /**
   * Prepares the program and returns a new harness for it.
   *
   * @param seed Seed for the node's random choices.
   * @throws PeersterError with code PROGRAM_FAILED or INVALID_REQUEST if the program cannot be prepared.
   */
  async open(setup: CheckSetup, seed: number): Promise<Harness> {
    await this.pool.prepare(this.options.program, 1);
    return new StdioHarness(this.pool, this.options, setup, seed);
  }

  close(): Promise<void> {
    return this.pool.close();
  }
}

class StdioHarness extends Harness {
  now = 0;
  protected readonly clientUnderTest = 'the node';
  private readonly actions = new ActionQueue();
  private readonly node: StdioNodeDriver;

  constructor(pool: ProgramPool, options: HarnessOptions, setup: CheckSetup, seed: number) {
    const address = addresses.format(0);
    super(
      options,
      address,
      PEER_INDEXES.map((number) => addresses.format(number)),
    );
    const { ack: ackTimeout, antiEntropy } = options.deadlines.profile;
    const { simple = false, rtimer = 0 } = setup;
    const host = {
      addresses,
      format: courseOfProgram(options.program).datagrams,
      send: (data: Uint8Array, to: number) => {
        // Drop datagrams that are addressed to the node itself or to an unknown address.
        if (PEER_INDEXES.includes(to)) this.onDatagram(to - 1, data, address);
      },
      onPrinted: (text: string) => this.onLine(text),
      onFailure: ({ message }: Error) => {
        const failure = message.replace(TESTED_NODE_NAME, 'the node');
        this.onExit(splitFailureMessage(failure).title, failure);
      },
    };
    const nodeConfig = {
      name: TESTED_NODE_NAME,
      address,
      seed,
      simple,
      settings: toNumericSettings(
        settings({ ackTimeout, antiEntropy, routeRumorInterval: 1_000 * rtimer }, COURSE_MODE),
      ),
    };
    const peers = selectConfiguredPeers(setup, 0, PEER_INDEXES).map((number) => new VirtualPeer(number));
    this.node = new StdioNodeDriver(pool.start(options.program), host, nodeConfig, peers);
  }

  async tryClient({ text = '', dest }: ClientCall): Promise<ProcessExit> {
    this.record({ kind: 'client', text: dest === undefined ? text : `${text} (to ${dest})` });
    const rejection = this.node.advanceTo(this.now).send(text, dest);
    if (rejection === undefined) return { status: 0, reason: '', lines: [] };
    return { status: 1, reason: 'the message was rejected', lines: [{ wall: 0, text: rejection }] };
  }

  async close(): Promise<void> {
    this.node.end();
  }

  protected async startNode(): Promise<void> {
    do {
      await setImmediate(); // Yield to the event loop so that a signal can abort the run.
      this.checkRunning();
    } while (!this.node.start());
  }

  protected send(bytes: Uint8Array, from: number): void {
    this.after(LATENCY_MS, () => this.node.advanceTo(this.now).receive(bytes, new VirtualPeer(from + 1)));
  }

  /** Advances virtual time to the next event. The time is rounded up because stdio nodes use whole milliseconds. */
  protected async waitForEvent(ms: number): Promise<void> {
    this.now = Math.min(Math.ceil(this.now + ms), this.actions.next, this.node.nextDeadline);
    this.actions.run(this.now);
    this.node.advanceTo(this.now).fireTimers();
    await setImmediate(); // Yield to the event loop so that a signal can abort the run.
  }

  protected after(ms: number, callback: () => void): () => void {
    return this.actions.add(this.now + ms, callback);
  }
}
