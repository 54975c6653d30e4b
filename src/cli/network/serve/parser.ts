// The options and help of `peerster network serve`. The implementation is loaded only when the command runs.

import { InvalidArgumentError } from 'commander';
import { type MetricsAddress, parseMetricsAddress } from '../../../api/metrics/metrics-server.js';
import { MAX_CONNECTION_LIMIT } from '../../../api/server/bind.js';
import { LIMITS } from '../../../core/protocol/limits.js';
import type { Io } from '../../io.js';
import { Option, type Parser } from '../../parser/declarations.js';
import { ShortHelpParser } from '../../parser/short-help.js';
import { hostParser, integerParser } from '../../parser/values.js';
import { addProgramOptions } from '../../programs/options.js';
import { selectOutputFormat } from '../../serving/output-format.js';
import { attachOption, DEFAULT_PORTS } from '../options.js';
import type { ServeFlags } from './serve.js';

const SERVE_EXAMPLES = `
Examples:
  peerster network serve
  peerster network create --topology ring --nodes 20
  peerster send --address 10100 --node n1 "hello"
  peerster network run-until converged
  peerster watch --address 10100 --node n7 --from-beginning

See docs/guides/control-networks.md for how to control networks from the command line.

Exit status: 0 after Ctrl-C; 1 if the port cannot be opened; 2 for a usage error.`;

/** Creates the parser for `peerster network serve`. */
export function serveParser(io: Io): Parser {
  const commonOptions = ['--port', '--host', '--tls', '--token-file', '--ready'];
  const parser = new ShortHelpParser('serve', commonOptions, { lastValueWins: true, listsVariables: true })
    .summary('serve the API that creates and controls networks')
    .description(
      'Serves the NetworkService API and the NodeService API of every node on a single port. Clients in any language can create and control networks that run in virtual time, on real sockets or as separate processes. The program of --node runs only in networks that select its engine: emulated for a stdio node, and processes otherwise. Ctrl-C stops all networks.',
    )
    .addOption(
      new Option('--port <port>', 'port to listen on; 0 picks a free port')
        .argParser(integerParser(0, 65_535))
        .default(DEFAULT_PORTS.apiPort),
    )
    .option('--host <address>', 'address to listen on', hostParser('--port'), '127.0.0.1')
    .option(
      '--public-url <url...>',
      'public URL of the web UI behind a reverse proxy, for example https://lab.example.org (see docs/guides/secure-api.md)',
    )
    .addOption(
      attachOption(
        'file that lists running nodes to attach to when a network does not specify an engine (see docs/guides/attached-nodes.md)',
      ),
    )
    .option(
      '--max-connections <number>',
      'maximum number of connections with a call in progress, such as a watch; further callers receive RESOURCE_EXHAUSTED',
      integerParser(1, MAX_CONNECTION_LIMIT),
      LIMITS.apiConnections,
    )
    .optionsGroup('Security options:')
    .addOption(
      new Option(
        '--tls <dir>',
        'enable TLS and require a client certificate from this directory (created if missing; see docs/guides/secure-api.md)',
      ).path(),
    )
    .addOption(
      new Option('--token-file <file>', 'accept bearer tokens listed in this file (created if missing)').path(),
    )
    .option('--insecure', 'allow a non-loopback --host without TLS (for test environments only)')
    .option(
      '--allow-programs',
      'allow clients to start external programs as nodes, which lets them run arbitrary commands',
    )
    .option(
      '--allow-strategies',
      'allow network files to load custom dissemination strategies, which run with the privileges of the server',
    )
    .optionsGroup('Monitoring options:')
    .option(
      '--metrics <[address:]port>',
      'serve Prometheus metrics (/metrics) and health probes (/livez, /readyz) over HTTP; the address defaults to loopback, and port 0 picks a free port (see docs/guides/monitoring.md)',
      parseMetrics,
    )
    .addOption(
      new Option('--output <format>', 'format of the startup message').choices(['text', 'none']).default('text'),
    )
    .option('--json', 'print the startup message and logs as JSON, one object per line')
    .option('--ready', 'print one line of JSON once the server is ready');
  return addProgramOptions(parser)
    .addHelpText('after', SERVE_EXAMPLES)
    .action(async (flags: ServeFlags) => {
      const json = selectOutputFormat(parser) === 'json';
      await (await import('./serve.js')).serve({ ...flags, json }, io);
    });
}

function parseMetrics(text: string): MetricsAddress {
  try {
    return parseMetricsAddress(text, '--metrics');
  } catch (error) {
    throw new InvalidArgumentError((error as Error).message);
  }
}
