// The `processes` engine, which runs each node in its own process: either `peerster node` or an external program. A
// supervisor starts the processes and kills them when the testbed exits. Pausing and crashing use signals.

import pLimit from 'p-limit';
import type { RouteCredentials } from '../../../api/node-route.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import { HANDOVER_FAILED_STATUS } from '../../../node/control/drain-report.js';
import { availableCpus } from '../../../system/cgroup.js';
import { type ExternalProgram, programForNode } from '../../scenario/programs/external-program.js';
import { findBuiltProgram, formatChangedSettings } from '../../supervisor/built-program.js';
import { nodeExitedError, type ProcessHandle, SupervisorClient } from '../../supervisor/process-handle.js';
import type { OutputLine, ProcessExit } from '../../supervisor/protocol.js';
import type { EngineOptions } from '../options.js';
import { checkCapacity, readSystemLimits } from '../sockets/capacity.js';
import { type NodeInit, type NodeInstance, startOnGossipPort, startOnUiPort } from '../sockets/node-instance.js';
import { SocketEngine } from '../sockets/socket-engine.js';
import { RemoteInstance } from './remote-instance.js';

/** Matches the line that `peerster node --ready` prints when it has started. */
const READY_PATTERN = /^\{"ready":true,.*\}$/;

/**
 * Number of processes that may start concurrently per CPU core. More than one is allowed because a starting process
 * often waits for the disk.
 */
const CONCURRENT_STARTS_PER_CORE = 2;

/**
 * Resources per node. The descriptor is the connection to the UIPort. An idle process was measured at 18 MiB of private
 * memory, and traffic doubles that.
 */
const RESOURCES_PER_NODE = { descriptors: 1, memory: 40 * 2 ** 20 };

/** Starts the external nodes of one network. testbed/launchers implements this interface. */
export interface ExternalNodeLauncher {
  /** Starts a node that runs `program`, and resolves when the node is ready. */
  launch(init: NodeInit, program: ExternalProgram): Promise<NodeInstance>;
  /** Removes the builds and the working directories of the nodes. */
  close(): Promise<void>;
}

/** Creates a launcher whose processes run under the given supervisor. */
export type LauncherFactory = (supervisor: SupervisorClient) => ExternalNodeLauncher;

/**
 * An engine that runs each node in a separate process. No node outlives the testbed's process, even if that process is
 * killed.
 */
export class ProcessEngine extends SocketEngine {
  readonly kind = 'processes';
  private readonly program = findBuiltProgram();
  private readonly supervisor: SupervisorClient;
  /** Created when the first external node starts. */
  private launcher: ExternalNodeLauncher | undefined;
  private readonly nodeToken = this.options.hasPrivateNodes === true ? this.directories.createToken() : undefined;
  private readonly limitStarts = pLimit(CONCURRENT_STARTS_PER_CORE * availableCpus());

  private constructor(
    options: EngineOptions,
    private readonly createLauncher: LauncherFactory,
  ) {
    super(options);
    this.supervisor = SupervisorClient.open(this.program);
    this.supervisor.removeAtExit(this.directories.temporary);
  }

  /**
   * Starts the network. On failure, no process is left running.
   *
   * @throws INVALID_NAME or INVALID_SETTING for an invalid node, or for a network that is too large for this machine.
   * @throws UNSUPPORTED if the `peerster` program has not been built.
   */
  static async open(options: EngineOptions, createLauncher: LauncherFactory): Promise<ProcessEngine> {
    checkCapacity(options.links, RESOURCES_PER_NODE, readSystemLimits());
    const network = new ProcessEngine(options, createLauncher);
    await network.start();
    return network;
  }

  protected startNode(init: NodeInit): Promise<NodeInstance> {
    const program = programForNode(init, this.options.programs);
    if (program !== undefined) {
      const launcher = (this.launcher ??= this.createLauncher(this.supervisor));
      return this.limitStarts(() => launcher.launch(init, program));
    }
    const argv = (address: string, uiPort: number) => [
      process.execPath,
      this.program,
      'node',
      ...buildNodeFlags(init, this.nodeToken?.file, address, uiPort),
    ];
    return this.limitStarts(async () => {
      const { process: started, line } = await startOnGossipPort(init, (address) =>
        startOnUiPort(init.previousUiAddress, (port) => this.supervisor.start(argv(address, port), READY_PATTERN)),
      );
      return new ProcessInstance(started, JSON.parse(line) as ReadyMessage, this.nodeToken, init);
    });
  }

  awaitPendingExits(): Promise<void> {
    return this.supervisor.awaitPendingExits();
  }

  protected override async release(): Promise<void> {
    await this.supervisor.close();
    await this.launcher?.close();
  }
}

/**
 * Returns the command-line flags of `peerster node` for a new instance.
 *
 * @param tokenFile Path of the bearer token file, if the node authenticates API clients.
 */
export function buildNodeFlags(
  init: NodeInit,
  tokenFile: string | undefined,
  gossipAddress = '127.0.0.1:0',
  uiPort = 0,
): readonly string[] {
  const { name, mode, clusterKey, peers, seed, strategy, data, files, settings: requested } = init;
  return [
    `--name=${name}`,
    `--ui-port=${uiPort}`,
    `--gossip-addr=${gossipAddress}`,
    `--peers=${peers.join(',')}`,
    `--seed=${seed}`,
    `--set=${formatChangedSettings(requested, mode)}`,
    // Always pass the size, even if it is the default. The emulated links run over loopback, where a node without an
    // explicit size would send much larger bundles than on a real network.
    `--set=maxBundleBytes=${requested.maxBundleBytes}`,
    '--ready',
    '--output=text', // Print the same lines as on the other engines, in every mode.
    `--strategy=${strategy.name}`,
    `--course=${mode.kind === 'course'}`,
    ...(mode.kind === 'cluster' ? [`--cluster=${mode.name}`, ...buildMembershipFlags(init)] : []),
    ...(clusterKey === undefined ? [] : [`--cluster-key=${clusterKey}`]),
    ...(tokenFile === undefined ? [] : [`--token-file=${tokenFile}`]),
    ...(data === undefined ? [] : [`--data=${data}`, '--forget-peers']),
    ...(files === undefined ? [] : [`--shared=${files.shared}`, `--downloads=${files.downloads}`]),
  ];
}

/** Returns the flags for membership. In a self-organizing cluster, nodes know each other by their proxy addresses. */
function buildMembershipFlags({ name, membership, addressOf }: NodeInit): readonly string[] {
  if (membership === undefined) return ['--membership=false'];
  const tags = Object.entries(membership.tags).map(([key, value]) => `--tag=${key}=${value}`);
  const address = addressOf(name);
  // In a fixed topology, a node has no proxy address for itself.
  if (address === undefined) return ['--membership', ...tags];
  const seedNodes = [...membership.seedAddresses, ...(membership.isSeedNode ? [name] : [])];
  return [`--join=${seedNodes.map((seedNode) => addressOf(seedNode)).join(',')}`, `--advertise=${address}`, ...tags];
}

/** Maximum time for a node to leave its cluster and exit after its drain, in milliseconds. */
const LEAVE_TIMEOUT_MS = 3_000;

/**
 * The exit statuses that only a request to stop causes: after a graceful stop, after a failed handover, and after a
 * second SIGINT or SIGTERM.
 */
const STOP_STATUSES: ReadonlySet<number | undefined> = new Set([0, HANDOVER_FAILED_STATUS, 130, 143]);

/** The JSON object that `peerster node --ready` prints when it has started. */
interface ReadyMessage {
  readonly gossipAddress: string;
  /** Address of the gossip socket. Present if the node advertises another address. */
  readonly boundAddress?: string;
  readonly uiAddress: string;
}

/**
 * An instance of a built-in node in its own process, controlled through its UIPort and signals. A crash always loses
 * the node's in-memory state.
 */
class ProcessInstance extends RemoteInstance {
  failure: string | undefined;
  private leaveExit: ProcessExit | undefined;

  constructor(
    private readonly process: ProcessHandle,
    { gossipAddress, boundAddress = gossipAddress, uiAddress }: ReadyMessage,
    credentials: RouteCredentials | undefined,
    init: NodeInit,
  ) {
    super(boundAddress, uiAddress, credentials, init);
    void process.exited.then((exit) => {
      if (exit.isExpected !== true) this.checkExit(exit);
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

  async leave(): Promise<void> {
    await this.process.signal('SIGTERM');
    const exit = await this.process.exitWithin(this.init.settings.drainTimeout + LEAVE_TIMEOUT_MS);
    this.leaveExit = exit;
    if (exit.timedOut !== true) this.checkExit(exit);
  }

  checkHandover(): void {
    if (this.leaveExit?.timedOut === true)
      throw new PeersterError(
        'TIMED_OUT',
        'it did not stop in time and was killed, so unconfirmed messages may be lost',
      );
    if (this.leaveExit?.status === HANDOVER_FAILED_STATUS)
      throw new PeersterError('HANDOVER_FAILED', 'it stopped with messages that no remaining neighbor has confirmed');
  }

  /** Records a failure unless the status shows a requested stop, for example through the node's own UIPort. */
  private checkExit(exit: ProcessExit): void {
    if (!STOP_STATUSES.has(exit.status)) this.failure = nodeExitedError(this.init.name, exit).message;
  }

  end(): Promise<void> {
    return this.crash();
  }

  printed(): Promise<readonly OutputLine[]> {
    return this.process.output();
  }
}
