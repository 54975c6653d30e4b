import { serveWeb, type WebServer } from '../../api/gateway/web-server.js';
import { detailsOf } from '../../api/messages/event-messages.js';
import type { NodeMetricsServer } from '../../api/metrics/serve-node-metrics.js';
import { type ServeOptions, serveNode } from '../../api/serve-node.js';
import { checkBindHost, reasonOf } from '../../api/server/bind.js';
import type { ListeningServer } from '../../api/server/listen.js';
import { isStrategyName } from '../../core/dissemination/built-in-strategies.js';
import { formatAddress } from '../../core/protocol/address.js';
import { PeersterError } from '../../core/protocol/errors.js';
import { describeUnusedSetting, findUnusedSettings } from '../../core/protocol/settings.js';
import { createEventLogger, loggedKinds } from '../../node/logging/event-logger.js';
import { formatJsonLine, lineFields } from '../../node/logging/json-line.js';
import { LineFormatter, PRINTED_KINDS } from '../../node/logging/line-formatter.js';
import { LineWriter } from '../../node/logging/line-writer.js';
import { formatLogLine } from '../../node/logging/log-line.js';
import { Logger } from '../../node/logging/logger.js';
import { openUdpNode, type UdpNodeOptions } from '../../node/udp/open-udp-node.js';
import type { UdpNode } from '../../node/udp/udp-node.js';
import { whenAborted } from '../../node/when-aborted.js';
import type { AttachableNode } from '../../testbed/engines/attached/node/attachable-node.js';
import type { AttachableServer } from '../../testbed/engines/attached/node/attachment-service.js';
import { parseStrategyReference } from '../../testbed/scenario/strategy-reference.js';
import { findStrategy } from '../../testbed/strategies/find-strategy.js';
import { VERSION } from '../../version.js';
import { type FlagValues, goCommand } from '../go-flags.js';
import { type Io, UsageError } from '../io.js';
import { formatCredentials, programName } from '../output/format-values.js';
import { logFailures } from '../output/log-failures.js';
import { findPage } from '../page-file.js';
import {
  NODE_FLAG_GROUPS,
  NODE_NOTES,
  NODE_USAGE,
  type NodeArguments,
  type Output,
  parseNodeArguments,
} from './flags.js';

/** `peerster node`: one node with its gRPC API, until a signal or a Shutdown call. */
export const nodeCommand = goCommand({
  usage: NODE_USAGE,
  flagGroups: NODE_FLAG_GROUPS,
  notes: NODE_NOTES,
  isDeployed: true,
  run,
});

async function run(values: FlagValues, io: Io): Promise<number> {
  const options = parseNodeArguments(values);
  const stop = io.stopSignal();
  const logWriter = new LineWriter(io.errFd);
  const logger = new Logger({ ...options, name: options.name ?? options.defaultName, to: logWriter });
  const lineWriter = new LineWriter(io.outFd, (reason) =>
    logger.log('warn', `dropping lines written to standard output: ${reason}`),
  );
  if (options.format === 'json') logFailures(options.name, logWriter);
  let stopRequestedAt = performance.now();
  try {
    const outputs = { lineWriter, logWriter, logger, isInteractive: io.isInteractive };
    const attached = options.allowsAttach
      ? await import('../../testbed/engines/attached/node/attachable-node.js')
      : undefined;
    const attachable = attached && new attached.AttachableNode(options.strategy);
    await new NodeProgram(options, outputs, stop, () => (stopRequestedAt = performance.now()), attachable).run();
    return 0;
  } catch (error) {
    if (options.format !== 'json') throw error;
    logger.log('error', error instanceof Error ? error.message : String(error));
    return error instanceof UsageError ? 2 : 1;
  } finally {
    await logger.flush();
    for (const writer of [lineWriter, logWriter])
      writer.close(stopRequestedAt + DRAIN_TIMEOUT - performance.now(), STALLED_TIMEOUT);
  }
}

/** Ms after the stop signal for which the node waits for a slow reader of its lines: it must end within 0.3 s of SIGTERM. */
const DRAIN_TIMEOUT = 200;
/** The same for a reader that reads nothing at all, ms. */
const STALLED_TIMEOUT = 80;

/**
 * Runs a node until a signal or a Shutdown call. One that others may take into their runs (-allow-attach) begins anew for each of them: its process, its ports and its
 * API stay, and one node after another stands behind them.
 */
class NodeProgram {
  private readonly stopped: Promise<undefined>;
  private server: (ListeningServer & Partial<AttachableServer>) | undefined;
  private web: WebServer | undefined;

  /** `options`: once the first node has a name and ports, those are the ones of all. `onEnd`: called before a node closes. */
  constructor(
    private options: NodeArguments,
    private readonly outputs: Outputs,
    private readonly stop: AbortSignal,
    private readonly onEnd: () => void,
    private readonly attachable: AttachableNode | undefined,
  ) {
    this.stopped = whenAborted(stop);
  }

  async run(): Promise<void> {
    try {
      let isOver = false;
      while (!isOver) isOver = await this.playNext();
    } finally {
      await Promise.all([this.attachable?.close(), this.server?.close(), this.web?.close()]);
    }
  }

  /** Runs one node until another one takes its place. Returns whether there is none. */
  private async playNext(): Promise<boolean> {
    const { attachable, options, outputs } = this;
    const isOfRun = attachable?.isAttached === true;
    const failed = new AbortController();
    try {
      const opening = startNode(attachable?.takeOptions(options) ?? options, outputs.logger, (failure) =>
        failed.abort(failure),
      );
      const node = await Promise.race([opening, this.stopped]);
      if (node !== undefined) return await this.play(node, failed.signal);
      void opening.then((lateNode) => lateNode.close()).catch(() => {});
      return true;
    } catch (error) {
      if (!isOfRun) throw error;
      attachable.fail(error as Error); // the fault of the run, not of the node
      return false;
    }
  }

  private async play(node: UdpNode, failed: AbortSignal): Promise<boolean> {
    const { options, outputs, attachable } = this;
    let metrics: NodeMetricsServer | undefined;
    let isOver = false;
    try {
      failed.throwIfAborted(); // its own strategy is refused when it is made: such a node must not say that it is ready
      writeEvents(node, options.output, outputs.lineWriter);
      node.onEvent(loggedKinds(outputs.logger), createEventLogger(outputs.logger));
      if (options.metrics !== undefined) {
        const { serveNodeMetrics } = await import('../../api/metrics/serve-node-metrics.js'); // only here: it is large
        metrics = await serveNodeMetrics(node, options.metrics, () => attachable?.isSuspended === true);
      }
      const ended = Promise.race([this.stopped, whenAborted(node.closing), whenAborted(failed)]);
      await this.serve(node, metrics, ended);
      await Promise.race([ended, attachable?.begin(node) ?? ended]);
      isOver = this.stop.aborted || node.closing.aborted;
      failed.throwIfAborted(); // a node whose own strategy has failed spreads nothing any more
    } finally {
      this.onEnd();
      node.close();
      outputs.lineWriter.flush();
      // The server of one in a run would wait for the run's watch: `run` ends both together.
      if (isOver && attachable === undefined) await Promise.all([this.server?.close(), this.web?.close()]);
      await node.closed;
      await metrics?.close(); // the last one: until then probes are told that the node is closing
    }
    if (node.failure !== undefined) throw new Error(node.failure.message);
    return isOver;
  }

  /** Lets the API lead to the node. The first one is announced. */
  private async serve(node: UdpNode, metrics: NodeMetricsServer | undefined, ended: Promise<unknown>): Promise<void> {
    const { options, attachable } = this;
    const isFirst = this.server === undefined;
    this.server ??= await this.listen(node, metrics?.calls);
    const { server } = this;
    server.routeTo?.(node, metrics?.calls);
    node.info.uiAddress = server.address;
    if (!isFirst) return;
    this.web = await this.servePage(server);
    // That others know a route to it precedes the announcement that it is up. It fails only where the node is closing.
    if (options.settings['routeRumorInterval'] !== 0) await Promise.race([node.ready().catch(() => {}), ended]);
    this.announce(node, server, metrics);
    if (attachable === undefined) return;
    this.options = {
      ...options,
      gossipAddress: formatAddress(attachable.boundAddress),
      name: node.info.name,
      metrics: options.metrics && metrics && { ...options.metrics, port: metrics.port },
    };
  }

  private async listen(node: UdpNode, calls: ServeOptions['calls']): Promise<ListeningServer> {
    const { logger } = this.outputs;
    const options: ServeOptions = {
      ...this.options.ui,
      calls,
      onAdvice: (advice) => logger.log('warn', advice),
      version: VERSION,
      onInternalError: (message, error) =>
        logger.log('error', message, {
          cause: error instanceof Error ? (error.stack ?? error.message) : String(error),
        }),
    };
    if (this.attachable === undefined) return serveNode(node, options);
    const { serveAttachableNode } = await import('../../testbed/engines/attached/node/attachment-service.js');
    return serveAttachableNode(this.attachable, options);
  }

  /** Serves the web page if the node has a GUIPort. One that cannot be had is only a warning: old scripts give the same to all their nodes. */
  private async servePage(server: ListeningServer): Promise<WebServer | undefined> {
    const { guiPort, ui, origins } = this.options;
    if (guiPort === undefined) return undefined;
    try {
      return await serveWeb(server, { page: findPage(), port: guiPort === ui.port ? server.port : guiPort, origins });
    } catch (error) {
      this.outputs.logger.log('warn', `cannot serve the web UI on GUIPort ${guiPort}: ${reasonOf(error, '-GUIPort')}`);
      return undefined;
    }
  }

  /** Says that the node is up, in each way that its user has asked for. */
  private announce(node: UdpNode, { access }: ListeningServer, metrics: NodeMetricsServer | undefined): void {
    const { format, output, verbose, ready, logsStartup, strategy } = this.options;
    const { lineWriter, logWriter, isInteractive } = this.outputs;
    const { name, gossipAddress, uiAddress, incarnation } = node.info;
    const page = this.web?.url;
    if (logsStartup) {
      // Bypasses the logger, which would load winston in every node just for this line.
      const fields = {
        gossipAddress,
        uiAddress,
        ...(page !== undefined && { webUrl: page }),
        ...(metrics !== undefined && { metricsUrl: metrics.url }),
        strategy,
      };
      logWriter.write(`${formatLogLine({ name, format }, 'info', 'node started', fields)}\n`);
      if (isInteractive && format !== 'json') {
        const send = `${programName(process.argv[1])} send --address ${uiAddress}${formatCredentials(access)} "hello"`;
        logWriter.write(`To publish a message, run: ${send}\n`);
      }
      logWriter.flush();
    }
    if (verbose) lineWriter.write(formatRunning(name, output));
    const { tls, tokenFile } = access ?? {};
    if (ready)
      lineWriter.write(
        formatReady(
          name,
          { gossipAddress, uiAddress, webUrl: page, metricsUrl: metrics?.url, tls, tokenFile, incarnation },
          output,
        ),
      );
    lineWriter.flush();
  }
}

/** Opens the node of the arguments. `onFailure`: called with the first error of a user's dissemination strategy. Throws UsageError, and Error for what is not the user's fault. */
async function startNode(
  options: NodeArguments & Pick<UdpNodeOptions, 'wrapSocket'>,
  logger: Logger,
  onFailure: (failure: Error) => void,
): Promise<UdpNode> {
  try {
    checkBindHost(options.ui);
    const strategy = await findStrategy(options.strategy, onFailure);
    warnOfIdleSettings(options, logger);
    return await openUdpNode({
      ...options,
      strategy,
      onDiagnostic: (level, message, facts) => logger.log(level, message, facts),
    });
  } catch (error) {
    throw error instanceof PeersterError ? toStartError(error) : error;
  }
}

/** UsageError for a bad argument; Error for an address that is busy or not of this machine, or a directory that fails. */
function toStartError({ code, message, metadata }: PeersterError): Error {
  if (code === 'DISK_FAILED') return new Error(message);
  if (metadata.system === undefined) return new UsageError(message);
  return new Error(metadata.system === 'EADDRINUSE' ? `${message}; ${SECOND_NODE_HINT}` : message);
}

const SECOND_NODE_HINT = 'each node on a machine needs its own -gossipAddr and -UIPort (port 0 picks a free port)';

/** Where a node writes. */
interface Outputs {
  /** Standard output: what harnesses grep. */
  readonly lineWriter: LineWriter;
  /** Standard error, and the logger that writes there. */
  readonly logWriter: LineWriter;
  readonly logger: Logger;
  /** Whether standard error is a terminal, which gets hints that a harness does not need. */
  readonly isInteractive: boolean;
}

/** Writes the events of a node on standard output, in the format that its user has chosen. */
function writeEvents(node: UdpNode, output: Output, writer: LineWriter): void {
  if (output === 'none') return;
  if (output === 'text') {
    const formatter = new LineFormatter(() => node.query((core) => core.neighbors));
    node.onEvent(PRINTED_KINDS, (event) => writer.write(formatter.format(event)));
    return;
  }
  const { name } = node.info;
  node.onEvent(PRINTED_KINDS, (event) =>
    writer.write(`${formatJsonLine({ node: name, level: 'info', message: event.kind }, detailsOf(event))}\n`),
  );
}

/** The line that -v asks for. */
function formatRunning(node: string, output: Output): string {
  const message = 'Gossiper running';
  return output === 'json' ? `${formatJsonLine({ node, level: 'info', message })}\n` : `${message}\n`;
}

/** The line that -ready asks for. It is JSON in every format, and always begins with `{"ready":true`. */
function formatReady(name: string, facts: object, output: Output): string {
  const common = output === 'json' ? lineFields({ node: name, level: 'info', message: 'ready' }) : {};
  return `${JSON.stringify({ ready: true, name, ...facts, pid: process.pid, ...common })}\n`;
}

/** Settings of other strategies than the node's are not refused: a network gives its settings to all its nodes. */
function warnOfIdleSettings({ strategy, settings }: NodeArguments, logger: Logger): void {
  const { path } = parseStrategyReference(strategy);
  for (const idle of findUnusedSettings(settings, [path])) {
    const advice = `; to pass a parameter to a custom strategy, append it to the path: -strategy='${path}?${idle.name}=${settings[idle.name]}'`;
    logger.log('warn', describeUnusedSetting(idle) + (isStrategyName(strategy) ? '' : advice));
  }
}
