// The options and help of `peerster network render`. The implementation is loaded only when the command runs.

import { PLATFORMS, type Platform } from '../../../testbed/deploy/rendered-network.js';
import type { Io } from '../../io.js';
import { Argument, Option, Parser } from '../../parser/declarations.js';
import { integerParser } from '../../parser/values.js';
import { overrideOption } from '../options.js';
import type { RenderFlags } from './render.js';

const RENDER_EXAMPLES = `
Examples:
  peerster network render kubernetes examples/networks/broadcast.yaml | kubectl apply --filename -
  peerster network render kubernetes examples/networks/broadcast.yaml --output-dir lab
  peerster network render compose broadcast.yaml --output-dir lab --image example.org/peerster:1.0

With --output-dir, the command also writes a node list for "peerster network run
--attach" and prints the commands to run next. See docs/guides/containers.md.`;

/** Creates the parser for `peerster network render`. */
export function renderParser(io: Io): Parser {
  return new Parser('render')
    .summary('generate Kubernetes, Compose or Podman manifests')
    .description(
      'Generates manifests for the nodes in a network file without starting them. After you deploy the nodes, use "peerster network run --attach" to run the file against them.',
    )
    .addArgument(new Argument('<platform>', 'target platform').choices(PLATFORMS))
    .addArgument(new Argument('<file>', 'network file, or - for standard input').nonEmpty())
    .addOption(
      new Option(
        '--output-dir <dir>',
        'write the manifests and the node list to this directory (default: print the manifests to standard output)',
      )
        .path()
        .overridable(),
    )
    .addOption(overrideOption())
    .option('--image <image>', 'name of the container image built from examples/containers/Dockerfile', 'peerster')
    .addOption(
      new Option('--port <number>', 'first local port to forward to the node APIs (default: 20001)')
        .argParser(integerParser(1, 65_535))
        .overridable()
        .excludes('--tls'),
    )
    .addOption(
      new Option(
        '--tls <dir>',
        'expose the node APIs inside the cluster and require a client certificate from this directory (created if missing; kubernetes only)',
      )
        .path()
        .overridable()
        .conflicts('--insecure'),
    )
    .option('--insecure', 'expose the node APIs without TLS or authentication (for test environments only)')
    .addHelpText('after', RENDER_EXAMPLES)
    .action(async (platform: Platform, file: string, flags: RenderFlags) =>
      (await import('./render.js')).renderNetworkFile(platform, file, flags, io),
    );
}
