// `peerster course start`: a drop-in replacement for the reference program of the EPFL course (CS-438, 2021 and later).
// The course's integration tests start that program alongside the students' nodes.

import { randomUUID } from 'node:crypto';
import { existsSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { InvalidArgumentError } from 'commander';
import { describeBindError, openPort, UI_PORT_LABELS } from '../../api/server/bind.js';
import { formatAddress } from '../../core/protocol/address.js';
import { PeersterError } from '../../core/protocol/errors.js';
import { Course2021Node, type Course2021NodeOptions } from '../../coursework/reference-node/course-2021-node.js';
import { createHttpProxy, parseGoDuration } from '../../coursework/reference-node/http-proxy.js';
import type { LimitMonitor } from '../../node/limit-monitor.js';
import { formatLogLine } from '../../node/logging/log-line.js';
import { parseAddress } from '../../system/address.js';
import { inTemporaryDirectory, replaceFile } from '../../system/partial-files.js';
import { whenAborted } from '../../system/when-aborted.js';
import { roundToMilliseconds } from '../../testbed/network-file/schema/units.js';
import { VERSION } from '../../version.js';
import type { Io } from '../io.js';
import { commanderCommand } from '../parser/commander-command.js';
import { Option, Parser } from '../parser/declarations.js';
import { integerParser, parseFraction } from '../parser/values.js';
import { type LogFormatter, runAsDaemon } from '../serving/daemon.js';
import { findWebUiFile } from '../serving/web-files.js';

const EXAMPLES = `
The course's integration tests run the program at PEER_BIN_PATH with the argument
"start". To use this node, point PEER_BIN_PATH to a script that contains:

  exec peerster course "$@"

See docs/guides/epfl-course-2021.md for details.`;

/**
 * An option with a kebab-case name. The course spells the name without hyphens. That spelling is accepted as an alias,
 * and is also the key of the parsed value.
 */
class CourseOption extends Option {
  constructor(flags: string, description: string) {
    super(flags, description);
    const alias = `--${this.attributeName()}`;
    if (alias !== this.long) this.alias(alias);
  }

  override attributeName(): string {
    return this.name().replaceAll('-', '');
  }
}

/** The `peerster course` command. */
export const courseCommand = commanderCommand((io: Io) =>
  new Parser('peerster course')
    .description(
      "Run a reference node for the EPFL course (CS-438, 2021 and later). Like the course's own program, it sends JSON over UDP and is controlled over HTTP.",
    )
    .addCommand(
      new Parser('start', { lastValueWins: true })
        .description('Start a node and run it until interrupted.')
        .addOption(new CourseOption('--node-addr <address>', 'UDP address to listen on').default('127.0.0.1:0'))
        .addOption(new CourseOption('--proxy-addr <address>', 'address of the HTTP control API').default('127.0.0.1:0'))
        .addOption(
          durationOption(
            '--anti-entropy',
            'interval between Status messages to a random neighbor; 0 disables anti-entropy',
            '0s',
          ),
        )
        .addOption(
          durationOption(
            '--heartbeat',
            'interval between heartbeats, which announce a route to this node; 0 disables them',
            '0s',
          ),
        )
        .addOption(
          durationOption(
            '--ack-timeout',
            'time to wait for an acknowledgment before sending a rumor to another neighbor',
            '3s',
          ),
        )
        .addOption(
          new CourseOption(
            '--continue-mongering <probability>',
            'probability of forwarding a rumor to another neighbor after a Status shows that the previous neighbor is in sync',
          )
            .argParser(parseFraction)
            .default(0.5),
        )
        .addOption(
          new CourseOption(
            '--storage-folder <dir>',
            'directory in which to store file chunks and names (default: in memory)',
          ).path(),
        )
        .addOption(
          new CourseOption('--chunk-size <bytes>', 'size of a file chunk, in bytes')
            .argParser(integerParser(1, 48_000))
            .default(8_192),
        )
        .addOption(durationOption('--backoff-initial', 'time to wait before the first retry of a chunk request', '2s'))
        .addOption(
          new CourseOption('--backoff-factor <number>', 'factor by which the wait increases after each retry')
            .argParser(integerParser(1, 100))
            .default(2),
        )
        .addOption(
          new CourseOption('--backoff-retry <number>', 'maximum number of retries for a chunk request')
            .argParser(integerParser(0, 100))
            .default(5),
        )
        .addOption(
          new CourseOption('--ui-port <port>', "port for the node's web UI and gRPC API (default: none)").argParser(
            integerParser(0, 65_535),
          ),
        )
        .addOption(new Option('--totalpeers <number>').hideHelp())
        .addOption(new Option('--paxosid <number>').hideHelp())
        .addOption(new Option('--paxosproposerretry <duration>').hideHelp())
        .action((flags: StartFlags) =>
          runAsDaemon(io, formatLog, (redirected, { limits }) => start(flags, redirected, limits)),
        ),
    )
    .addHelpText('after', EXAMPLES),
);

function durationOption(flag: string, description: string, value: string): Option {
  const parse = (text: string): number => {
    try {
      return roundToMilliseconds(parseGoDuration(text));
    } catch (error) {
      throw new InvalidArgumentError((error as Error).message);
    }
  };
  return new CourseOption(`${flag} <duration>`, description).default(parse(value), value).argParser(parse);
}

interface StartFlags extends Course2021NodeOptions {
  readonly proxyaddr: string;
  readonly uiport?: number;
}

const formatLog: LogFormatter = (...entry) => formatLogLine({ name: 'course', format: 'pretty' }, ...entry);

async function start(flags: StartFlags, io: Io, limits: LimitMonitor): Promise<void> {
  const stopped = whenAborted(io.stopSignal());
  const node = await Course2021Node.open({
    ...flags,
    onDiagnostic: (level, message) => level === 'warn' && io.err(`warning: ${message}\n`),
  });
  const secret = randomUUID();
  const http = createHttpProxy(node, secret);
  const files = ['proxyaddress', 'socketaddress'].map((name) => addressFilePath(io, name));
  try {
    const { host, port } = parseAddress(flags.proxyaddr, 'bind');
    const bound = await openPort(http, host, port).catch((error: unknown) => {
      throw new PeersterError(
        'INVALID_ADDRESS',
        `cannot serve HTTP on ${flags.proxyaddr}: ${describeBindError(error, '--proxy-addr')}`,
      );
    });
    const proxy = formatAddress({ host, port: bound });
    const page = flags.uiport === undefined ? undefined : await serveWebUi(node, flags.uiport, limits);
    for (const [at, address] of [proxy, node.address].entries())
      inTemporaryDirectory(() => replaceFile(files[at] as string, address, 0o644));
    io.out(
      `Node ${node.address} started. Control API: http://${proxy}${page === undefined ? '' : `, web UI: ${page}`}\n`,
    );
    io.out(`Address for the course's web page: ${proxy}/${secret}\n`);
    await stopped;
  } finally {
    for (const file of files.filter(existsSync)) rmSync(file, { force: true });
    http.close();
    http.closeAllConnections(); // Go's HTTP client keeps idle connections open.
    await node.close();
  }
}

const NO_FILES_MESSAGE =
  'this node supports file sharing, search and downloads only through the /datasharing endpoints at --proxy-addr; see docs/guides/epfl-course-2021.md';

/**
 * Serves the gRPC API and the web UI, and returns the URL of the web UI. The server code is loaded on demand because
 * the course's tests start many nodes at once and allow each only five seconds to start.
 */
async function serveWebUi({ core }: Course2021Node, port: number, limits: LimitMonitor): Promise<string> {
  const [{ serveNode }, { serveWeb }] = await Promise.all([
    import('../../api/serve-node.js'),
    import('../../api/gateway/web-server.js'),
  ]);
  const options = { host: '127.0.0.1', port, insecure: false, version: VERSION, filesDisabledReason: NO_FILES_MESSAGE };
  const server = await serveNode(core, {
    ...options,
    limits,
    labels: { ...UI_PORT_LABELS, port: 'web UI', portFlag: '--ui-port' },
  });
  core.info.uiAddress = server.address;
  return (await serveWeb(server, { page: findWebUiFile(), port: server.port })).url;
}

/** Returns the path of the file from which the course's tests read one of the node's addresses. */
function addressFilePath({ env }: Io, name: string): string {
  const directory = process.platform === 'win32' ? tmpdir() : env['TMPDIR'] || '/tmp'; // Matches Go's os.TempDir.
  return join(directory, `${name}_${process.pid}`);
}
