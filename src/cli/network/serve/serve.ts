// `peerster network serve`: runs a network server, through which clients create and control networks.

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { MetricsAddress } from '../../../api/metrics/metrics-server.js';
import { checkBindHost, parseOrigins } from '../../../api/server/bind.js';
import type { LimitMonitor } from '../../../node/limit-monitor.js';
import { commonJsonLogFields, formatJsonLine } from '../../../node/logging/json-line.js';
import { formatLogLine } from '../../../node/logging/log-line.js';
import type { LogLevel } from '../../../node/logging/log-options.js';
import { makeTemporaryDirectory } from '../../../system/partial-files.js';
import { whenAborted } from '../../../system/when-aborted.js';
import type { ProgramPolicy } from '../../../testbed/launchers/api/program-messages.js';
import { hasCredentialPath } from '../../../testbed/scenario/attached-node.js';
import { NETWORK_PORT_LABELS, type NetworkServer, serveNetworks } from '../../../testbed/server/serve-networks.js';
import { ShrinkSupport } from '../../../testbed/server/shrink-support.js';
import { formatShrinkPrefix } from '../../../testbed/test-shrinker/command-line.js';
import { ExitError, type Io, UsageError, withUsageErrors } from '../../io.js';
import { formatCredentials, programName } from '../../output/format-values.js';
import { logProcessErrorsAsJson } from '../../output/process-errors.js';
import { applyAndPrintRecipes, resolveAutoBuild } from '../../programs/external-programs.js';
import { type ProgramFlags, resolveProgramAssignments } from '../../programs/options.js';
import { type Daemon, type LogFormatter, runAsDaemon } from '../../serving/daemon.js';
import { findWebUiFile } from '../../serving/web-files.js';
import { readNodeList } from '../attached-nodes.js';

/** The options of `peerster network serve`. */
export interface ServeFlags extends ProgramFlags {
  readonly port: number;
  readonly host: string;
  readonly insecure?: boolean;
  readonly maxConnections?: number;
  /** Public URLs of the web UI behind a reverse proxy. */
  readonly publicUrl?: readonly string[];
  readonly tls?: string;
  readonly tokenFile?: string;
  readonly ready?: boolean;
  /** Whether clients may start external programs. */
  readonly allowPrograms?: boolean;
  /** Whether network files may load custom dissemination strategies. */
  readonly allowStrategies?: boolean;
  /** Path of a file that lists running nodes to attach to. */
  readonly attach?: string;
  readonly metrics?: MetricsAddress;
  /** Output format. `none` suppresses the startup message. */
  readonly output: 'text' | 'none';
  readonly json?: boolean;
}

/** Runs a network server until the process receives SIGTERM or Ctrl-C. */
export function serve(flags: ServeFlags, io: Io): Promise<void> {
  const format: LogFormatter = (level, message, fields) =>
    flags.json
      ? formatJsonLine({ node: undefined, level, message }, fields)
      : formatLogLine({ name: 'network', format: 'pretty' }, level, message, fields);
  return runAsDaemon(io, format, (redirected, daemon) => serveAndLog(flags, redirected, daemon));
}

async function serveAndLog(flags: ServeFlags, io: Io, { err, limits }: Daemon): Promise<void> {
  if (!flags.json) return serveUntilStopped(flags, io, limits, (text) => io.err(`${text}\n`));
  const log = (message: string, level: LogLevel): void =>
    io.err(`${formatJsonLine({ node: undefined, level, message })}\n`);
  logProcessErrorsAsJson(undefined, err);
  try {
    await serveUntilStopped(flags, io, limits, log);
  } catch (error) {
    log((error as Error).message, 'error');
    throw new ExitError(error instanceof UsageError ? 2 : 1);
  }
}

async function serveUntilStopped(
  flags: ServeFlags,
  io: Io,
  limits: LimitMonitor,
  log: (text: string, level: LogLevel) => void,
): Promise<void> {
  const { port, host, insecure = false, tls, metrics, attach } = flags;
  const stop = io.stopSignal();
  const programs = await resolveAutoBuild(resolveProgramAssignments(flags));
  const policy = {
    allowsPrograms: flags.allowPrograms ?? false,
    allowsStrategies: flags.allowStrategies ?? false,
    defaultProgram: programs[0]?.program,
    attached: attach === undefined ? [] : readNodeList(attach),
  };
  // Client libraries set this variable when they start a server for themselves. Other local users can reach that server
  // too, and could use it to access the owner's files. The server therefore either requires a token or confines each
  // network to a private directory. With TLS, the token also logs in a browser, which has no client certificate.
  const needsProtection = Boolean(io.env['PEERSTER_EXIT_ON_STDIN_CLOSE']);
  const needsToken = needsProtection && (tls !== undefined || grantsOwnerPrivileges(policy));
  const { tokenFile = needsToken ? reserveTokenFile() : undefined } = flags;
  withUsageErrors(() => checkBindHost({ host, insecure, tls, tokenFile, labels: NETWORK_PORT_LABELS }));
  // Detect the build and start commands here only to print them. Detection runs again whenever a network is created.
  applyAndPrintRecipes(programs, { err: (line) => log(line.trimEnd(), 'info') });
  const server = await serveNetworks({
    host,
    port,
    insecure,
    tls,
    tokenFile,
    maxConnections: flags.maxConnections,
    limits,
    onNotice: (advice) => log(`peerster network: ${advice}`, 'info'),
    onInternalError: (message, error) =>
      log(`peerster network: ${message}: ${error instanceof Error ? error.stack : String(error)}`, 'error'),
    page: findWebUiFile(),
    origins: withUsageErrors(() => parseOrigins(flags.publicUrl ?? [])),
    metrics,
    shrinking: withUsageErrors(() => new ShrinkSupport(io.env, formatShrinkPrefix(io.env))),
    programs: { ...policy, isConfined: needsProtection && tokenFile === undefined },
  });
  try {
    io.beforeReady?.();
    io.out(formatStart(server, flags));
    await whenAborted(stop);
  } finally {
    await server.close();
  }
}

/** Returns whether callers can run code as the server's user, or use that user's credentials. */
function grantsOwnerPrivileges({
  allowsPrograms,
  allowsStrategies,
  defaultProgram,
  attached = [],
}: ProgramPolicy): boolean {
  return allowsPrograms || allowsStrategies || defaultProgram !== undefined || attached.some(hasCredentialPath);
}

/** Returns a path in a new directory that only this user can read. The server creates the file, and reports its path. */
function reserveTokenFile(): string {
  const directory = makeTemporaryDirectory('token');
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
  return join(directory, 'token');
}

function formatStart(server: NetworkServer, { ready = false, json = false, output }: ServeFlags): string {
  if (!ready && !json) return output === 'none' ? '' : formatWelcome(server);
  const { address, pageUrl, metricsUrl, access } = server;
  const served = { webUrl: pageUrl, metricsUrl, tls: access?.tls, tokenFile: access?.tokenFile };
  const common = json ? commonJsonLogFields({ node: undefined, level: 'info', message: 'ready' }) : {};
  return `${JSON.stringify({ ready: true, address, ...served, pid: process.pid, ...common })}\n`;
}

function formatWelcome({ address, pageUrl, access }: NetworkServer): string {
  const program = programName(process.argv[1]);
  const server = `--address ${address}${formatCredentials(access)}`;
  return [
    `Serving the network API at ${address} and the web UI at ${pageUrl}`,
    'Press Ctrl-C to stop the server and all its networks.',
    'Try these commands in another terminal:',
    `  ${program} network create ${server} --topology ring --nodes 20`,
    `  ${program} send ${server} --node n1 "hello"`,
    `  ${program} network run-until converged ${server}`,
    `  ${program} messages ${server} --node n11`,
    ...(access === undefined ? [`  grpcurl -plaintext ${address} list`] : []),
    '',
  ].join('\n');
}
