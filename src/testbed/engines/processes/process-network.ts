// Networks whose nodes are processes: our own program, once for each node, or the programs of others.
import { availableParallelism } from 'node:os';
import { connect } from '../../../../clients/typescript/src/connect.js';
import type { RouteCredentials } from '../../../api/node-route.js';
import { type ExternalProgram, programFor } from '../../scenario/programs/external-program.js';
import { findBuiltProgram, formatChangedSettings } from '../../supervisor/built-program.js';
import { nodeEnded, type ProcessHandle, Semaphore, SupervisorClient } from '../../supervisor/process-handle.js';
import type { OutputLine } from '../../supervisor/protocol.js';
import type { EngineOptions } from '../options.js';
import { checkCapacity, readSystemLimits } from '../sockets/capacity.js';
import type { NodeInit, NodeInstance } from '../sockets/node-instance.js';
import { RealNetwork } from '../sockets/real-network.js';
import { RemoteInstance } from './remote-node.js';

/** What `peerster node -ready` prints once it is up. */
const READY = /^\{"ready":true,.*\}$/;

/** Processes that start at a time, for each core: one of them mostly waits for the disk. */
const STARTING_PER_CORE = 2;

/** A connection to its UIPort. Measured: 18 MiB of its own when idle; traffic doubles that. */
const RESOURCES_PER_NODE = { descriptors: 1, memory: 40 * 2 ** 20 };

/** Starts the external nodes of one network. testbed/external implements this interface. */
export interface ExternalNodeLauncher {
  /** Starts a node that runs `program`, and resolves when the node is ready. */
  launch(init: NodeInit, program: ExternalProgram): Promise<NodeInstance>;
  /** Removes the builds and the working directories of the nodes. */
  close(): Promise<void>;
}

/** Creates a launcher whose processes run under the given supervisor. */
export type LauncherFactory = (supervisor: SupervisorClient) => ExternalNodeLauncher;

/** Many nodes, each the program in a process of its own. None outlives this process, however it ends. */
export class ProcessNetwork extends RealNetwork {
  readonly kind = 'processes';
  private readonly program = findBuiltProgram();
  private readonly supervisor: SupervisorClient;
  /** Created when the first external node starts. */
  private launcher: ExternalNodeLauncher | undefined;
  private readonly nodeToken = this.options.hasPrivateNodes === true ? this.directories.createToken() : undefined;
  private readonly startSemaphore = new Semaphore(STARTING_PER_CORE * availableParallelism());

  private constructor(
    options: EngineOptions,
    private readonly createLauncher: LauncherFactory,
  ) {
    super(options);
    this.supervisor = SupervisorClient.open(this.program);
    this.supervisor.removeAtExit(this.directories.temporary);
  }

  /**
   * Throws INVALID_NAME, INVALID_SETTING (also for more than fits this machine), and UNSUPPORTED where there is no built program; nothing
   * is left running then.
   */
  static async open(options: EngineOptions, createLauncher: LauncherFactory): Promise<ProcessNetwork> {
    checkCapacity(options.links, RESOURCES_PER_NODE, readSystemLimits());
    const network = new ProcessNetwork(options, createLauncher);
    await network.start();
    return network;
  }

  credentialsOf(node: number): RouteCredentials | undefined {
    return this.externalNode(node) === undefined ? this.nodeToken : undefined;
  }

  protected startNode(init: NodeInit): Promise<NodeInstance> {
    const program = programFor(init, this.options.programs);
    if (program !== undefined) {
      const launcher = (this.launcher ??= this.createLauncher(this.supervisor));
      return this.startSemaphore.run(() => launcher.launch(init, program));
    }
    const argv = [
      process.execPath,
      this.program,
      'node',
      ...nodeFlags(init, this.directories.keyOf(init), this.nodeToken?.file),
    ];
    return this.startSemaphore.run(async () => {
      const { process: started, line } = await this.supervisor.start(argv, READY);
      return new ProcessInstance(started, JSON.parse(line) as ReadyMessage, this.nodeToken, init);
    });
  }

  protected override async release(): Promise<void> {
    await this.supervisor.close();
    await this.launcher?.close();
  }
}

/** The arguments of `peerster node` for a new node. `keyFile`: where a node that signs has its private key. `tokenFile`: for a node that asks who calls. */
export function nodeFlags(
  { name, peers, seed, strategy, data, settings: requested }: NodeInit,
  keyFile: string | undefined,
  tokenFile: string | undefined,
): readonly string[] {
  return [
    `-name=${name}`,
    '-UIPort=0',
    '-gossipAddr=127.0.0.1:0',
    `-peers=${peers.join(',')}`,
    `-seed=${seed}`,
    `-set=${formatChangedSettings(requested)}`,
    '-ready',
    `-strategy=${strategy.name}`,
    ...(keyFile === undefined ? [] : [`-sign-key=${keyFile}`]),
    ...(tokenFile === undefined ? [] : [`-token-file=${tokenFile}`]),
    ...(data === undefined ? [] : [`-data=${data}`, '-forget-peers']),
  ];
}

/** What `peerster node -ready` prints. */
interface ReadyMessage {
  readonly gossipAddress: string;
  readonly uiAddress: string;
}

/** A node in a process of its own, driven by its UIPort and by signals. A crash takes its memory too. */
class ProcessInstance extends RemoteInstance {
  failure: string | undefined;

  constructor(
    private readonly process: ProcessHandle,
    { gossipAddress, uiAddress }: ReadyMessage,
    credentials: RouteCredentials | undefined,
    init: NodeInit,
  ) {
    super(gossipAddress, uiAddress, connect(uiAddress, credentials), init);
    void process.exited.then((exit) => {
      if (exit.isExpected !== true) this.failure = nodeEnded(init.name, exit).message;
      this.disconnect();
      init.onEnd();
    });
  }

  pause(): Promise<void> {
    return this.process.signal('SIGSTOP');
  }

  resume(): Promise<void> {
    return this.process.signal('SIGCONT');
  }

  crash(): Promise<void> {
    return this.process.kill();
  }

  end(): Promise<void> {
    return this.crash();
  }

  printed(): Promise<readonly OutputLine[]> {
    return this.process.output();
  }
}
