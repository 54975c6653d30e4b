// The list of commands, the top-level help and the version output. The launcher calls `tryPrintHelpOrVersion` to print
// help and version without loading the program bundle. The text follows commander's layout but does not use commander,
// because loading the bundle would double the time that `peerster --help` takes.

import { suggestSpelling } from '../core/protocol/spelling.js';
import { COMMIT, formatVersion, VERSION } from '../version.js';
import type { Io } from './io.js';

/**
 * Commands and their summaries, grouped by help heading. This module is loaded on every invocation, so it must import
 * as little as possible.
 */
const COMMAND_GROUPS = {
  'Common commands': [
    ['node', 'run a node'],
    ['send', 'publish a message, or send a private message to one node'],
    ['messages', 'list the messages that a node has accepted'],
    ['watch', 'stream new messages from a node, reconnecting automatically'],
    ['peers', "list, add or remove a node's peers"],
    ['network', 'run, simulate and control networks of nodes'],
  ],
  'Cluster commands': [
    ['members', "list or watch the members of a node's cluster"],
    ['join', 'join a running node to a cluster'],
    ['force-leave', 'retire a failed member of a cluster'],
    ['tags', "list, set or remove a node's tags"],
  ],
  'File commands': [
    ['share', 'share a file with other nodes'],
    ['search', 'search for files on other nodes'],
    ['download', 'download a file from other nodes'],
    ['files', 'list the files that a node has'],
    ['unshare', 'delete a file from a node and free its disk space'],
  ],
  'Administration commands': [
    ['status', "show a node's configuration, state and traffic counters"],
    ['routes', "show a node's routing table"],
    ['give-up', 'give up the pending private messages to a node'],
    ['log', "check, export, back up or restore a node's log"],
    ['tls', 'manage TLS certificates for remote access'],
    ['cluster-key', "generate the key that encrypts a cluster's traffic"],
  ],
  'Debugging commands': [
    ['call', 'call any gRPC method with a JSON request'],
    ['decode', 'decode datagrams from hex or a packet capture'],
  ],
  'Coursework commands': [
    ['client', "send a message or command to a node with the EPFL course's flags"],
    ['conform', 'test a node implementation for protocol conformance'],
    ['grade', 'grade student submissions'],
    ['course', 'run a reference node for the EPFL course, 2021 and later'],
  ],
  'Other commands': [
    ['completion', 'generate a completion script for bash, zsh or fish'],
    ['help', 'show the full help for a command'],
    ['version', 'print the version'],
  ],
} as const;

/** All commands and their summaries, in the order in which the help lists them. */
export const COMMANDS = Object.values(COMMAND_GROUPS).flat();

export type CommandName = (typeof COMMANDS)[number][0];

/** The commands that the launcher runs from the client bundle (client-main.ts). */
export const CLIENT_COMMANDS = [
  'client',
  'status',
  'send',
  'messages',
  'watch',
  'peers',
  'members',
  'join',
  'force-leave',
  'tags',
  'search',
  'routes',
  'give-up',
  'share',
  'files',
  'unshare',
  'download',
] as const satisfies readonly CommandName[];

function formatCommandGroups(): string {
  const sections = Object.entries(COMMAND_GROUPS).map(([heading, commands]) =>
    [`${heading}:`, ...commands.map(([name, summary]) => `  ${name.padEnd(13)}${summary}`)].join('\n'),
  );
  return sections.join('\n\n');
}

const HELP = `Usage: peerster <command> [options]

Runs and controls nodes that gossip over UDP and serve a gRPC API.

${formatCommandGroups()}

The network, conform and grade commands are experimental (see
docs/reference/compatibility.md).

Environment variables:
  PEERSTER_ADDRESS  address of the node or network server to connect to
  PEERSTER_NETWORK  network to select on a network server
  PEERSTER_NODE     node to select on a network server
  PEERSTER_TLS      directory that contains the client's TLS certificates

Exit status: 0 success, 1 failure, 2 usage error.

Run "peerster COMMAND --help" for examples and common options, or
"peerster help COMMAND" for all options. See docs/reference/cli.md for the
variables of other options and for the rules of precedence.

Examples:
  peerster node --name=alice --ui-port=10000 --gossip-addr=127.0.0.1:5000
  peerster node --name=bob --ui-port=10001 --gossip-addr=127.0.0.1:5001 \\
    --peers=127.0.0.1:5000
  peerster send "hello"
  peerster watch --address 127.0.0.1:10001 --from-beginning
  peerster network up
`;

/** Maps words that users are likely to try as commands to the commands that they mean. */
const SUGGESTED_COMMANDS: ReadonlyMap<string, string> = new Map([
  ['start', 'node'],
  ['publish', 'send'],
  ['send-message', 'send'],
  ['list', 'messages'],
  ['ls', 'messages'],
  ['list-messages', 'messages'],
  ['watch-rumors', 'watch'],
  ['list-peers', 'peers'],
  ['add-peer', 'peers add'],
  ['remove-peer', 'peers remove'],
  ['kill', 'network crash'],
  ...['up', 'run', 'serve', 'partition', 'heal', 'crash', 'restart', 'move', 'link', 'unlink'].map(
    (name) => [name, `network ${name}`] as const,
  ),
]);

/** Commands that users are likely to try in order to stop a node. */
const STOP_COMMANDS = ['leave', 'stop', 'shutdown', 'drain'];

/** Formats the error line for an unknown command, suggesting a similar command name if there is one. */
export function formatUnknownCommand(name: string): string {
  if (STOP_COMMANDS.includes(name))
    return `peerster: unknown command "${name}"; a node hands over its messages and leaves its cluster when you stop it with SIGTERM, Ctrl-C or "peerster call Shutdown"\n`;
  const names = COMMANDS.map(([command]) => command);
  const suggestion = SUGGESTED_COMMANDS.get(name) ?? suggestSpelling(name, names);
  return `peerster: unknown command "${name}"; ${suggestion === undefined ? 'run "peerster help" for a list of commands' : `did you mean "${suggestion}"?`}\n`;
}

/**
 * Prints the top-level help or the version without loading a command.
 *
 * @returns The exit status, or undefined if the arguments require a command to be loaded.
 */
export function tryPrintHelpOrVersion(argv: readonly string[], io: Pick<Io, 'out' | 'err'>): number | undefined {
  const [name, ...rest] = argv;
  if (name === undefined) {
    io.err(HELP);
    return 2;
  }
  if (/^--?(h|help)$/.test(name) || (name === 'help' && rest.length === 0)) {
    io.out(HELP);
    return 0;
  }
  if (name === 'help' && /^(help|version)$/.test(rest[0] as string)) {
    io.out(
      rest[0] === 'help'
        ? HELP
        : 'Usage: peerster version\n\nPrints the Peerster version and the commit it was built from.\n',
    );
    return 0;
  }
  if (name === 'version' || /^--?(v|version)$/.test(name)) {
    if (/^--?(h|help)$/.test(rest[0] ?? '')) return tryPrintHelpOrVersion(['help', 'version'], io);
    if (rest.length > 0) {
      io.err(`peerster version: unexpected ${JSON.stringify(rest[0])}; this command takes no arguments\n`);
      return 2;
    }
    io.out(`${formatVersion(VERSION, COMMIT)}\n`);
    return 0;
  }
  return undefined;
}
