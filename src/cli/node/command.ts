// `peerster node`: runs one gossip node with its gRPC API and, optionally, its web UI and metrics server.
//
// The node prints messages or protocol events to standard output and logs to standard error. The flags are parsed in flags.ts.

import { serveWeb, type WebServer } from '../../api/gateway/web-server.js';
import { toEventDetails } from '../../api/messages/event-messages.js';
import type { NodeMetricsServer } from '../../api/metrics/serve-node-metrics.js';
import { type ServeNodeOptions, serveNode } from '../../api/serve-node.js';
import { checkBindHost, describeBindError } from '../../api/server/bind.js';
import type { ListeningServer } from '../../api/server/listen.js';
import type { DrainReport } from '../../core/broadcast/drain.js';
import { isStrategyName } from '../../core/dissemination/built-in-strategies.js';
import { formatAddress } from '../../core/protocol/address.js';
import { PeersterError } from '../../core/protocol/errors.js';
import { checkDrainReport } from '../../node/control/drain-report.js';
import { createEventLogger, loggedEventKinds } from '../../node/logging/event-logger.js';
import { commonJsonLogFields, formatJsonLine } from '../../node/logging/json-line.js';
import { LineFormatter, PRINTED_EVENT_KINDS } from '../../node/logging/line-formatter.js';
import { formatLogLine } from '../../node/logging/log-line.js';
import { Logger } from '../../node/logging/logger.js';
import { describeUnusedSetting, findUnusedSettings } from '../../node/option-checks.js';
import { openUdpNode, type UdpNodeOptions } from '../../node/udp/open-udp-node.js';
import type { UdpNode } from '../../node/udp/udp-node.js';
import { isLoopback } from '../../system/address.js';
import { countBuffersAsHeap } from '../../system/external-memory.js';
import type { LineWriter } from '../../system/line-writer.js';
import { whenAborted } from '../../system/when-aborted.js';
import type { AttachableNode } from '../../testbed/engines/attached/node/attachable-node.js';
import type { AttachableServer } from '../../testbed/engines/attached/node/attachment-service.js';
import { parseStrategyReference } from '../../testbed/scenario/strategy-reference.js';
import { findStrategy } from '../../testbed/strategies/find-strategy.js';
import { COMMIT, VERSION } from '../../version.js';
import { ExitError, type Io, UsageError } from '../io.js';
import { formatCredentials, programName } from '../output/format-values.js';
import { logProcessErrorsAsJson } from '../output/process-errors.js';
import { commanderCommand } from '../parser/commander-command.js';
import { exitStatusOf } from '../run-command.js';
import { Daemon, type LogFormatter } from '../serving/daemon.js';
import { findWebUiFile } from '../serving/web-files.js';
import { createNodeParser, type NodeArguments, type NodeOutputFormat, parseNodeArguments } from './flags.js';
import { logOutages, logReadiness } from './lifecycle-logger.js';
import { formatRestartFlags } from './restart-flags.js';
import { warmUp } from './warm-up.js';

/** The `peerster node` command, which runs until it receives a stop signal or a Shutdown call. */
export const nodeCommand = commanderCommand((io) => {
  const parser = createNodeParser();
  return parser.action(() => run(parseNodeArguments(parser), io));
});

async function run(options: NodeArguments, io: Io): Promise<void> {
  const logOptions = { ...options, name: options.name ?? options.defaultName };
  const format: LogFormatter = (...entry) => formatLogLine(logOptions, ...entry);
  const daemon = new Daemon(io, format, options.level !== 'error', options.settings.drainTimeout);
  const { stop, out: lineWriter, err: logWriter, limits } = daemon;
  // The logger must share `logOptions` instead of copying it, because the name can change when the node starts.
  const logger = new Logger(Object.assign(logOptions, { to: logWriter }));
  if (options.format === 'json') logProcessErrorsAsJson(options.name, logWriter);
  let stopRequestedAt = performance.now();
  try {
    const { isInteractive, beforeReady } = io;
    // Read `isOutputTerminal` last, because the getter creates `process.stdout`, which a node does not otherwise need.
    const printsMessages = options.output === 'messages' && io.isOutputTerminal;
    const outputs = { lineWriter, logWriter, logger, logOptions, isInteractive, printsMessages, beforeReady };
    const attached = options.allowsAttach
      ? await import('../../testbed/engines/attached/node/attachable-node.js')
      : undefined;
    const attachable = attached && new attached.AttachableNode(options.strategy);
    const onEnd = (isClosing: boolean): void => {
      stopRequestedAt = performance.now();
      if (isClosing && attachable === undefined) daemon.beginShutdown();
    };
    // A failed warm-up only leaves a less complete code cache.
    if (beforeReady !== undefined)
      await warmUp(stop).catch((error: Error) =>
        logger.log('debug', `cannot warm up the code cache: ${error.message}`),
      );
    const runner = new NodeRunner({ ...options, limits }, outputs, stop, onEnd, attachable);
    io.stopSignal(() => runner.skipHandover());
    await runner.run();
    await logger.flush();
    if (options.logsLifecycle) logger.announce('node stopped');
  } catch (error) {
    if (options.format !== 'json') throw error;
    logger.log('error', error instanceof Error ? error.message : String(error));
    throw new ExitError(exitStatusOf(error));
  } finally {
    await logger.flush();
    await daemon.close(stopRequestedAt);
  }
}

/**
 * Runs a node and its servers until a stop signal or a Shutdown call.
 *
 * With --allow-attach, the node is replaced with a fresh instance for each run that attaches to it. The process, the
 * ports and the API server stay the same across instances.
 */
class NodeRunner {
  private readonly stopped: Promise<undefined>;
  private server: (ListeningServer & Partial<AttachableServer>) | undefined;
  private web: WebServer | undefined;
  /** The latest instance, with the signal that an error of its custom strategy aborts. */
  private instance: { readonly node: UdpNode; readonly failed: AbortSignal; readonly isAttached: boolean } | undefined;
  private isHandoverSkipped = false;

  /**
   * @param options Updated with the name and ports of the first instance, so that later instances reuse them.
   * @param onEnd Called just before each instance closes. `isClosing` is true after a Shutdown call or a failure.
   */
  constructor(
    private options: NodeArguments,
    private readonly outputs: Outputs,
    private readonly stop: AbortSignal,
    private readonly onEnd: (isClosing: boolean) => void,
    private readonly attachable: AttachableNode | undefined,
  ) {
    this.stopped = whenAborted(stop);
  }

  /**
   * Ends the handover of the node's messages, or prevents a later one. Returns whether the process must keep running to
   * report how the node has ended.
   */
  skipHandover(): boolean {
    this.isHandoverSkipped = true;
    if (this.instance === undefined) return false;
    const { node, failed, isAttached } = this.instance;
    // A node reports a crash or lost messages only after it has announced its departure, which takes at most two seconds.
    // If it exited on a signal during that time, the exit status would claim an ordinary stop.
    const hasFailed =
      failed.aborted || node.failure !== undefined || node.query(({ drainReport }) => drainReport?.isFailure === true);
    // An attached run cannot see the exit status, so it takes a connection that breaks without notice for a crash.
    return node.skipDrain() || hasFailed || isAttached;
  }

  async run(): Promise<void> {
    try {
      let shouldExit = false;
      while (!shouldExit) shouldExit = await this.runNextInstance();
    } finally {
      this.attachable?.close();
      await Promise.all([this.server?.close(), this.web?.close()]);
    }
  }

  /**
   * Opens a node instance and runs it until it ends. Returns true if the program should exit, and false if another
   * instance follows.
   */
  private async runNextInstance(): Promise<boolean> {
    const { attachable, options, outputs } = this;
    const isAttached = attachable?.isAttached === true;
    if (isAttached && this.instance?.node.info.isEncrypted && !isLoopback(attachable.boundAddress.host))
      outputs.logger.log(
        'warn',
        'an attached run does not use the cluster key, so gossip is unencrypted until the run ends',
      );
    const failed = new AbortController();
    try {
      const opening = startNode(attachable?.takeOptions(options) ?? options, outputs.logger, (failure) =>
        failed.abort(failure),
      );
      const node = await Promise.race([opening, this.stopped]);
      if (node !== undefined) return await this.runInstance(node, failed.signal);
      void opening.then((lateNode) => lateNode.leave()).catch(() => {});
      return true;
    } catch (error) {
      // A handover fails only after a request to stop, which also ends the process of an attached node.
      if (!isAttached || (error instanceof PeersterError && error.code === 'HANDOVER_FAILED')) throw error;
      attachable.fail(error as Error); // Fail only the attached run, and keep the process running.
      return false;
    }
  }

  private async runInstance(node: UdpNode, failed: AbortSignal): Promise<boolean> {
    const { options, outputs, attachable } = this;
    let metrics: NodeMetricsServer | undefined;
    let shouldExit = false;
    let report: DrainReport | undefined;
    this.instance = { node, failed, isAttached: attachable?.isAttached === true };
    outputs.logOptions.name = node.info.name;
    try {
      // A custom strategy can fail during construction, and the node must not report readiness in that case.
      failed.throwIfAborted();
      writeEvents(node, options.output, outputs.lineWriter);
      node.onEvent(loggedEventKinds(outputs.logger), createEventLogger(outputs.logger));
      if (options.logsLifecycle) logOutages(node, outputs.logger);
      if (outputs.printsMessages) {
        // Imported on demand because only a terminal needs it. Restored messages are not printed again.
        const start = node.query(({ log }) => log.next);
        (await import('./print-messages.js')).printMessages(node, start, outputs.lineWriter);
      }
      if (options.metrics !== undefined) {
        // Imported on demand because the module is large.
        const { serveNodeMetrics } = await import('../../api/metrics/serve-node-metrics.js');
        metrics = await serveNodeMetrics(node, options.metrics, () => attachable?.isSuspended === true);
      }
      const ended = Promise.race([this.stopped, whenAborted(node.closing), whenAborted(failed)]);
      await this.serve(node, metrics, ended);
      await Promise.race([ended, attachable?.begin(node) ?? ended]);
      shouldExit = this.stop.aborted || node.closing.aborted;
      failed.throwIfAborted(); // A node cannot disseminate rumors after its custom strategy has failed.
    } finally {
      const isClosing = node.closing.aborted;
      // An instance that is replaced or has failed does not wait for a handover.
      if (this.isHandoverSkipped || !shouldExit) node.skipDrain();
      // An attached run replaces an instance to simulate a crash, which the other members must not learn in advance.
      if (attachable?.isAttached !== true || shouldExit) report = await node.leave();
      this.onEnd(isClosing);
      node.close();
      outputs.lineWriter.flush();
      // With --allow-attach, an attached run keeps a watch stream open, so closing the server here would block. In that
      // mode, `run` closes the server later.
      if (shouldExit && attachable === undefined) await Promise.all([this.server?.close(), this.web?.close()]);
      await node.closed;
      await metrics?.close(); // Close this server last so that health probes can report the shutdown.
    }
    if (node.failure !== undefined) throw new Error(node.failure.message);
    failed.throwIfAborted(); // The strategy also runs during the handover.
    checkDrainReport(report);
    return shouldExit;
  }

  /** Routes the API to a node instance. For the first instance, also starts the servers and announces readiness. */
  private async serve(node: UdpNode, metrics: NodeMetricsServer | undefined, ended: Promise<unknown>): Promise<void> {
    const { options, attachable } = this;
    const isFirst = this.server === undefined;
    this.server ??= await this.listen(node, metrics?.calls);
    const { server } = this;
    server.routeTo?.(node, metrics?.calls);
    node.info.uiAddress = server.address;
    if (!isFirst) return;
    this.web = await this.serveWebUi(server);
    // If route rumors are enabled, wait until the node can publish, so that its first route rumor is sent before the
    // node announces itself. Only a node whose earlier rumors are returning sends that rumor later. `ready` rejects
    // only if the node is closing.
    //
    // With --ready and without -v, do not wait. The `processes` engine forwards a node's packets only after it has read
    // the ready line, so ID recovery would always time out, and a restarted node would reuse IDs.
    if (options.settings.routeRumorInterval !== 0 && (options.verbose || !options.ready))
      await Promise.race([node.ready().catch(() => {}), ended]);
    this.outputs.beforeReady?.();
    this.announce(node, server, metrics);
    countBuffersAsHeap();
    if (attachable === undefined) return;
    this.options = {
      ...options,
      gossipAddress: formatAddress(attachable.boundAddress),
      name: node.info.name,
      isReplacement: true,
      metrics: options.metrics && metrics && { ...options.metrics, port: metrics.port },
    };
  }

  private async listen(node: UdpNode, calls: ServeNodeOptions['calls']): Promise<ListeningServer> {
    const { logger } = this.outputs;
    const options: ServeNodeOptions = {
      ...this.options.ui,
      limits: node.limits,
      calls,
      onNotice: (advice) => logger.log('warn', advice),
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

  /**
   * Serves the web UI if a GUIPort is set. A failure is only a warning, because existing course scripts pass the same
   * GUIPort to all their nodes.
   */
  private async serveWebUi(server: ListeningServer): Promise<WebServer | undefined> {
    const { guiPort, ui, origins } = this.options;
    if (guiPort === undefined) return undefined;
    try {
      return await serveWeb(server, {
        page: findWebUiFile(),
        port: guiPort === ui.port ? server.port : guiPort,
        origins,
      });
    } catch (error) {
      this.outputs.logger.log(
        'warn',
        `cannot serve the web UI on GUIPort ${guiPort}: ${describeBindError(error, '--gui-port')}`,
      );
      return undefined;
    }
  }

  /** Announces that the node is ready, with the startup log line and the output for -v and --ready. */
  private announce(node: UdpNode, { access, port }: ListeningServer, metrics: NodeMetricsServer | undefined): void {
    const { format, output, verbose, ready, logsLifecycle, strategy, course, cluster, guiPort, ui } = this.options;
    const { lineWriter, logWriter, logger, isInteractive } = this.outputs;
    const { name, gossipAddress, uiAddress, incarnation } = node.info;
    const page = this.web?.url;
    if (logsLifecycle) {
      const fields = {
        gossipAddress,
        uiAddress,
        ...(page !== undefined && { webUrl: page }),
        ...(metrics !== undefined && { metricsUrl: metrics.url }),
        mode: course ? 'course' : 'default',
        strategy,
        ...(cluster !== undefined && { cluster }),
        version: VERSION,
        ...(COMMIT !== undefined && { commit: COMMIT }),
      };
      // People open the UIPort in a browser, and get no response unless it is also the GUIPort.
      const needsHint = guiPort === undefined && format !== 'json' && !course;
      const hint = needsHint ? `; for the web UI, add --gui-port=${ui.port}` : '';
      logger.announce('node started', fields, hint);
      logReadiness(node, logger);
      if (isInteractive && format !== 'json') {
        const send = `${programName(process.argv[1])} send --address ${uiAddress}${formatCredentials(access)} "hello"`;
        logWriter.write(`To publish a message, run: ${send}\n`);
      }
      logWriter.flush();
    }
    if (verbose) lineWriter.write(formatRunning(name, output));
    const { tls, tokenFile } = access ?? {};
    const boundAddress = this.options.advertise === undefined ? undefined : node.boundAddress;
    const ports = { ui: port, gui: this.web?.port, metrics: metrics?.port };
    if (ready)
      lineWriter.write(
        formatReady(
          name,
          {
            gossipAddress,
            boundAddress,
            uiAddress,
            webUrl: page,
            metricsUrl: metrics?.url,
            tls,
            tokenFile,
            incarnation,
            restartFlags: formatRestartFlags(this.options, node, ports),
          },
          output,
        ),
      );
    lineWriter.flush();
  }
}

/**
 * Opens a node with the given options.
 *
 * @param onFailure Called with the first error that a custom strategy throws.
 * @throws UsageError if an option is invalid, or Error if a socket or disk operation fails.
 */
async function startNode(
  options: NodeArguments & Pick<UdpNodeOptions, 'wrapSocket'>,
  logger: Logger,
  onFailure: (failure: Error) => void,
): Promise<UdpNode> {
  try {
    checkBindHost(options.ui);
    const strategy = await findStrategy(options.strategy, onFailure);
    if (!options.isReplacement) warnAboutUnusedSettings(options, logger);
    return await openUdpNode({
      ...options,
      strategy,
      onDiagnostic: (level, message, details) => logger.log(level, message, details),
    });
  } catch (error) {
    throw error instanceof PeersterError ? toStartError(error) : error;
  }
}

/**
 * Converts a startup error to a plain Error for a disk or system failure, such as a port in use, and to a UsageError
 * otherwise.
 */
function toStartError({ code, message, metadata }: PeersterError): Error {
  if (code === 'DISK_FAILED') return new Error(message);
  if (metadata.system === undefined) return new UsageError(message);
  return new Error(metadata.system === 'EADDRINUSE' ? `${message}; ${SECOND_NODE_HINT}` : message);
}

const SECOND_NODE_HINT = 'each node on a machine needs its own --gossip-addr and --ui-port (port 0 picks a free port)';

/** The output destinations of a node. */
interface Outputs {
  /** Writer for standard output, which carries the event lines that test harnesses look for. */
  readonly lineWriter: LineWriter;
  /** Writer for standard error, which `logger` also writes to. */
  readonly logWriter: LineWriter;
  readonly logger: Logger;
  /** The options of all log lines. The name is provisional until the node has read its data directory. */
  readonly logOptions: { name: string };
  /** Whether standard error is a terminal. Hints for human users are printed only to a terminal. */
  readonly isInteractive: boolean;
  /** Whether to print one line per message. */
  readonly printsMessages: boolean;
  readonly beforeReady: Io['beforeReady'];
}

/** Subscribes to a node's events and writes them in the format selected by --output or --json. */
function writeEvents(node: UdpNode, output: NodeOutputFormat, writer: LineWriter): void {
  if (output === 'none' || output === 'messages') return;
  if (output === 'text') {
    const formatter = new LineFormatter(() => node.query((core) => core.neighbors));
    node.onEvent(PRINTED_EVENT_KINDS, (event) => writer.write(formatter.format(event)));
    return;
  }
  const { name } = node.info;
  node.onEvent(PRINTED_EVENT_KINDS, (event) =>
    writer.write(`${formatJsonLine({ node: name, level: 'info', message: event.kind }, toEventDetails(event))}\n`),
  );
}

/** Formats the "Gossiper running" line that -v prints. */
function formatRunning(node: string, output: NodeOutputFormat): string {
  const message = 'Gossiper running';
  return output === 'json' ? `${formatJsonLine({ node, level: 'info', message })}\n` : `${message}\n`;
}

/** Formats the line that --ready prints. It is JSON in every output format and always starts with `{"ready":true`. */
function formatReady(name: string, details: object, output: NodeOutputFormat): string {
  const common = output === 'json' ? commonJsonLogFields({ node: name, level: 'info', message: 'ready' }) : {};
  return `${JSON.stringify({ ready: true, name, ...details, pid: process.pid, ...common })}\n`;
}

/**
 * Warns about settings that the node's strategy does not use. They are not errors because a network passes the same
 * settings to all its nodes.
 */
function warnAboutUnusedSettings({ strategy, settings }: NodeArguments, logger: Logger): void {
  const { path } = parseStrategyReference(strategy);
  for (const unused of findUnusedSettings(settings, [path])) {
    const advice = `; to pass a parameter to a custom strategy, append it to the path: --strategy='${path}?${unused.name}=${settings[unused.name]}'`;
    logger.log('warn', describeUnusedSetting(unused) + (isStrategyName(strategy) ? '' : advice));
  }
}
