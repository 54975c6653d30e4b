// `peerster course start`: stands in for the reference program of the course since 2021, which its integration tests start beside nodes of students.
import { rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { InvalidArgumentError, Option, Command as Parser } from 'commander';
import { openPort, reasonOf, UI_PORT } from '../api/server/bind.js';
import { formatAddress } from '../core/protocol/address.js';
import { PeersterError } from '../core/protocol/errors.js';
import { createHttpProxy, parseGoDuration } from '../coursework/reference-node/http-proxy.js';
import { JsonNode, type JsonNodeOptions } from '../coursework/reference-node/json-node.js';
import { replaceFile } from '../node/storage/partial-files.js';
import { parseAddress } from '../node/udp/addresses/address.js';
import { whenAborted } from '../node/when-aborted.js';
import { VERSION } from '../version.js';
import { commanderCommand, integerParser, parseFraction } from './commander-command.js';
import type { Io } from './io.js';
import { findPage } from './page-file.js';

const EXAMPLES = `
The course's integration tests start the program that PEER_BIN_PATH names, with the
word "start": give them a script with the line

  exec peerster course "$@"

docs/course-since-2021.md has more.`;

/** `peerster course`. */
export const courseCommand = commanderCommand((io: Io) =>
  new Parser('peerster course')
    .description(
      "Runs a node of the course since 2021: JSON over UDP, controlled over HTTP, as the course's own program.",
    )
    .addCommand(
      new Parser('start')
        .description('Starts a node, until Ctrl-C.')
        .option('--nodeaddr <address>', 'UDP address', '127.0.0.1:0')
        .option('--proxyaddr <address>', 'address for HTTP', '127.0.0.1:0')
        .addOption(duration('--antientropy', 'between two Statuses to a random neighbor; 0: none', '0s'))
        .addOption(duration('--heartbeat', 'between two messages that show others the way here; 0: none', '0s'))
        .addOption(
          duration('--acktimeout', 'after which a rumor without acknowledgment goes to another neighbor', '3s'),
        )
        .option(
          '--continuemongering <probability>',
          'that a node in sync sends another one its Status',
          parseFraction,
          0.5,
        )
        .option('--storagefolder <dir>', 'directory for files and names (default: in memory)')
        .option('--chunksize <bytes>', 'of a file', integerParser(1, 48_000), 8_192)
        .addOption(duration('--backoffinitial', 'after which a request for a chunk is repeated', '2s'))
        .option('--backofffactor <number>', 'by which each further wait is longer', integerParser(1, 100), 2)
        .option('--backoffretry <number>', 'repetitions', integerParser(0, 100), 5)
        .option(
          '--uiport <port>',
          'port for the page and the gRPC API of this node (default: none)',
          integerParser(0, 65_535),
        )
        .addOption(new Option('--totalpeers <number>').hideHelp())
        .addOption(new Option('--paxosid <number>').hideHelp())
        .addOption(new Option('--paxosproposerretry <duration>').hideHelp())
        .action((flags: StartFlags) => start(flags, io)),
    )
    .addHelpText('after', EXAMPLES),
);

function duration(flag: string, about: string, value: string): Option {
  const parse = (text: string): number => {
    try {
      return parseGoDuration(text);
    } catch (error) {
      throw new InvalidArgumentError((error as Error).message);
    }
  };
  return new Option(`${flag} <duration>`, about).default(parse(value), value).argParser(parse);
}

interface StartFlags extends JsonNodeOptions {
  readonly proxyaddr: string;
  readonly uiport?: number;
}

async function start(flags: StartFlags, io: Io): Promise<void> {
  const stopped = whenAborted(io.stopSignal());
  const node = await JsonNode.open(flags);
  const http = createHttpProxy(node);
  const files = ['proxyaddress', 'socketaddress'].map((name) => addressFile(io, name));
  try {
    const { host, port } = parseAddress(flags.proxyaddr, 'bind');
    const bound = await openPort(http, host, port).catch((error: unknown) => {
      throw new PeersterError(
        'INVALID_ADDRESS',
        `cannot serve HTTP on ${flags.proxyaddr}: ${reasonOf(error, '--proxyaddr')}`,
      );
    });
    const proxy = formatAddress({ host, port: bound });
    const page = flags.uiport === undefined ? undefined : await servePage(node, flags.uiport);
    for (const [at, address] of [proxy, node.address].entries()) replaceFile(files[at] as string, address, 0o644);
    io.out(`${node.address} is controlled at http://${proxy}${page === undefined ? '' : `, and watched at ${page}`}\n`);
    await stopped;
  } finally {
    for (const file of files) rmSync(file, { force: true });
    http.close();
    http.closeAllConnections(); // Go's client keeps them open
    await node.close();
  }
}

const NO_FILES =
  'this node shares, finds and downloads files only at its --proxyaddr, under /datasharing: docs/course-since-2021.md';

/** Returns the URL. What serves it is loaded only here: the tests give a program five seconds to start, and start many at once. */
async function servePage({ core }: JsonNode, port: number): Promise<string> {
  const [{ serveNode }, { serveWeb }] = await Promise.all([
    import('../api/serve-node.js'),
    import('../api/gateway/web-server.js'),
  ]);
  const options = { host: '127.0.0.1', port, insecure: false, version: VERSION, noFiles: NO_FILES };
  const server = await serveNode(core, { ...options, labels: { ...UI_PORT, port: 'page', portFlag: '--uiport' } });
  core.info.uiAddress = server.address;
  return (await serveWeb(server, { page: findPage(), port: server.port })).url;
}

/** Where the tests look for an address. */
function addressFile({ env }: Io, name: string): string {
  const directory = process.platform === 'win32' ? tmpdir() : env['TMPDIR'] || '/tmp'; // as Go finds it
  return join(directory, `${name}_${process.pid}`);
}
