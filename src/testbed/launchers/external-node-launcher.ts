// Launches external programs as nodes for the `processes` engine: allocates ports, starts the process and waits until
// the node is ready.
//
// This file also implements `ExternalInstance`, which controls a node through its command-line client. See http-node.ts
// and maelstrom.ts for the other interfaces.

import { setTimeout } from 'node:timers/promises';
import { PeersterError } from '../../core/protocol/errors.js';
import { parseAddress } from '../../system/address.js';
import { arePortsFree, ExternalPrograms, launchOptionsFor, MAX_START_ATTEMPTS } from '../builds/external-programs.js';
import {
  type ExternalNodeEnvironment,
  type ExternalNodeInit,
  ExternalNodeRecord,
} from '../engines/foreign-nodes/external-node.js';
import type { ExternalNodeLauncher } from '../engines/processes/process-engine.js';
import type { NodeInit } from '../engines/sockets/node-instance.js';
import {
  type ClientCall,
  type ClientPlaceholder,
  type CommandTemplate,
  parseClientCommand,
  parseNodeCommand,
} from '../scenario/programs/commands.js';
import { courseOfProgram, type ExternalProgram } from '../scenario/programs/external-program.js';
import { PORT_IN_USE } from '../supervisor/client-queue.js';
import { programFailedError, type SupervisorClient } from '../supervisor/process-handle.js';
import { HttpInstance } from './http-node.js';
import { launchMaelstrom } from './maelstrom.js';
import { isPortOpen } from './open-ports.js';
import { SupervisedInstance } from './supervised-instance.js';

const HOST = '127.0.0.1';

/** Interval between checks of whether a node has opened its ports, in milliseconds. */
const POLL_INTERVAL_MS = 25;

/** Creates the launcher with which the `processes` engine starts external nodes. */
export function createLauncher(supervisor: SupervisorClient): ExternalNodeLauncher {
  const programs = new ExternalPrograms(undefined, supervisor);
  return { launch: (init, program) => launchExternalNode(init, program, programs), close: () => programs.close() };
}

/**
 * Starts an external node and resolves when it is ready. Retries with new ports if another program took the chosen
 * ones.
 *
 * @throws PROGRAM_FAILED, INVALID_REQUEST or UNSUPPORTED. The node's process is killed first.
 */
async function launchExternalNode(
  init: NodeInit,
  given: ExternalProgram,
  programs: ExternalPrograms,
): Promise<SupervisedInstance> {
  const program = programs.withRecipe(given);
  if (program.interface === 'maelstrom')
    return launchMaelstrom(init, await prepareEnvironment(init, program, programs), program, programs);
  for (let start = 1; ; start++) {
    const ports = [await programs.freePorts.take(), await programs.freePorts.take()] as const;
    try {
      return await launchOnce(init, program, programs, ports);
    } catch (error) {
      // Another process may have held a port only briefly, so also check the node's error, even if the ports are free
      // now. A node that falsely reports a conflict only gets a few more attempts to start.
      const hasConflict = PORT_IN_USE.test(String(error)) || !(await arePortsFree(ports));
      if (start === MAX_START_ATTEMPTS || !hasConflict) throw error;
    }
  }
}

async function prepareEnvironment(
  init: NodeInit,
  program: ExternalProgram,
  programs: ExternalPrograms,
): Promise<ExternalNodeEnvironment> {
  const directory = await programs.directoryOf(init.node, program);
  const configured = init.peers.map((address) => parseAddress(address, 'peer'));
  return {
    directory,
    clientTimeout: program.limits.client,
    record: new ExternalNodeRecord(init.strategy.isSimple === true, configured),
  };
}

async function launchOnce(
  init: NodeInit,
  program: ExternalProgram,
  programs: ExternalPrograms,
  [gossip, ui]: readonly [number, number],
): Promise<SupervisedInstance> {
  const { supervisor } = programs;
  const environment = { ...(await prepareEnvironment(init, program, programs)), gossipAddress: `${HOST}:${gossip}` };
  const isHttp = program.interface === 'http';
  const instance = isHttp
    ? new HttpInstance(init, environment, `${HOST}:${ui}`)
    : new ExternalInstance(init, environment, program, supervisor, ui);
  const reports = program.deliveryPattern === undefined ? 'known' : 'all';
  const process = supervisor.launch(
    {
      argv: argvOf(init, program, gossip, ui),
      ...launchOptionsFor(program, environment.directory),
      readyPattern: program.readyPattern,
      ...(!isHttp && { reportsLines: reports }),
    },
    (lines) => instance.addLines(lines),
  );
  const ports = isHttp || instance.supports('ui') ? [gossip, ui] : [gossip];
  const { readyPattern, limits } = program;
  const wait = async (signal: AbortSignal): Promise<void> => {
    await (readyPattern === undefined ? waitForPorts(ports, signal) : process.ready);
    if (instance instanceof HttpInstance) await instance.initialize();
  };
  return instance.start(process, limits.start, wait, () =>
    readyPattern === undefined
      ? `the process has not opened port ${ports.join(' and port ')}`
      : `no output line matches ${readyPattern}`,
  );
}

function argvOf(
  { name, peers, settings, strategy, seed }: NodeInit,
  program: ExternalProgram,
  gossip: number,
  ui: number,
): readonly string[] {
  const template = parseNodeCommand(program.node, courseOfProgram(program).programs);
  if (strategy.isSimple && !template.has('simple'))
    throw new PeersterError(
      'UNSUPPORTED',
      `cannot run ${name} in simple mode: its node command has no {simple} placeholder; add the placeholder to the command`,
    );
  return template.forNode({
    name,
    gossip: `${HOST}:${gossip}`,
    peers,
    ui,
    seed,
    isSimple: strategy.isSimple === true,
    ...settings,
  });
}

async function waitForPorts([gossip, ui]: readonly number[], signal: AbortSignal): Promise<void> {
  for (;;) {
    const isGossipOpen = await isPortOpen(gossip as number, 'udp');
    if (isGossipOpen && (ui === undefined || (await isPortOpen(ui, 'any')))) return;
    await setTimeout(POLL_INTERVAL_MS, undefined, { signal });
  }
}

/** Maximum output of one client invocation, in bytes. */
const MAX_CLIENT_OUTPUT_BYTES = 2 ** 20;

/**
 * Time to wait after a client fails, in case the supervisor is about to report that the node has exited, in
 * milliseconds.
 */
const EXIT_GRACE_MS = 200;

/**
 * An external node that uses Peerster's protocol and is controlled through its command-line client. Its state is
 * inferred from its traffic and its output.
 */
class ExternalInstance extends SupervisedInstance {
  /** The client's command template, or undefined if the program has no client. */
  private readonly template: CommandTemplate | undefined;

  constructor(
    init: NodeInit,
    environment: ExternalNodeEnvironment & Pick<ExternalNodeInit, 'gossipAddress'>,
    private readonly program: ExternalProgram,
    private readonly supervisor: SupervisorClient,
    private readonly uiPort: number,
  ) {
    super(init, {
      ...environment,
      inferredState: init.traffic.inferState(init.node, environment.record, program.deliveryPattern),
    });
    this.template = program.client === undefined ? undefined : parseClientCommand(program.client);
  }

  supports(placeholder: ClientPlaceholder): boolean {
    return this.template?.has(placeholder) ?? false;
  }

  async callClient(call: ClientCall): Promise<void> {
    const { program, directory, name } = this;
    const argv = this.argumentsOf(call);
    const launchOptions = launchOptionsFor(program, directory);
    const limits = { ...launchOptions.limits, output: MAX_CLIENT_OUTPUT_BYTES };
    const exit = await this.supervisor.runClient({ argv, ...launchOptions, limits }, program.limits.client);
    if (exit.status !== 0) throw programFailedError(`the client for ${name} (${argv[0]}) failed`, exit);
  }

  /**
   * Adds a peer by sending the node a packet from the peer's address, which makes the node discover the peer. Course
   * nodes have no command for adding peers.
   */
  async addPeer(address: string): Promise<void> {
    this.init.links.greet?.(this.init.node, parseAddress(address, 'peer'));
  }

  /** Does nothing, because course nodes have no command to remove a peer. The node keeps sending to a closed port. */
  async removePeer(): Promise<void> {}

  /**
   * Publishes a message through the client. If the client fails because the node has exited, the thrown error describes
   * the node's exit instead of the client's failure.
   */
  protected override async submit(text: string): Promise<void> {
    try {
      await Promise.race([this.callClient({ text }), this.ended]);
    } catch (error) {
      await Promise.race([this.process?.exited, setTimeout(EXIT_GRACE_MS)]);
      this.ending.throwIfAborted();
      throw error;
    }
  }

  protected override async unpublishedError(missing: string): Promise<PeersterError> {
    const port = this.init.links.strayPortOf?.(this.init.node);
    const stray =
      port === undefined ? '' : `; the node sends from port ${port} instead of the port that it listens on (P1)`;
    const explanation = `the client exited successfully, but ${missing}${stray}`;
    return programFailedError(this.name, { reason: explanation, lines: await this.printed(), timedOut: true });
  }

  private argumentsOf(call: ClientCall): readonly string[] {
    const { name, template, uiPort } = this;
    if (template === undefined)
      throw new PeersterError(
        'UNSUPPORTED',
        `no client command is configured for ${name}; add one, for example ./client/client -UIPort={ui} -msg={text}`,
      );
    for (const [placeholder, value] of Object.entries(call)) {
      if (value !== undefined && !template.has(placeholder))
        throw new PeersterError(
          'UNSUPPORTED',
          `the client command for ${name} has no {${placeholder}} placeholder; add the placeholder to the command`,
        );
    }
    return template.expand({ ...call, ui: String(uiPort), name });
  }
}
