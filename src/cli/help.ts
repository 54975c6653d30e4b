import { suggestSpelling } from '../core/protocol/spelling.js';
import { COMMIT, VERSION, versionInWords } from '../version.js';
import type { Io } from './io.js';

/** The commands with their summaries, in the order of the help. Loaded at every start: keep it light. */
export const COMMANDS = [
  ['node', 'run a node'],
  ['client', 'hand one message or command to a node, as the course programs do'],
  ['send', 'publish a text, or send it to one node'],
  ['messages', 'list what a node has accepted'],
  ['watch', 'follow what a node accepts, across restarts and cuts'],
  ['peers', 'list, add and remove the peers of a node'],
  ['search', 'find files of other nodes'],
  ['routes', 'list the nodes that a node has a route to'],
  ['share', 'share a file with other nodes'],
  ['files', 'list the files that a node has'],
  ['download', 'download a file from other nodes'],
  ['log', 'check, print, shorten and back up the log of a data directory'],
  ['call', 'call any method of the gRPC API with JSON'],
  ['tls', 'make certificates for those who call a server from other machines'],
  ['network', 'run networks of nodes, and control those of a server'],
  ['conform', 'check a node against the requirements of the protocol'],
  ['grade', 'grade the submissions of a class'],
  ['course', 'run a node of the course since 2021, as its own program'],
  ['keys', 'make the keys of nodes that sign their messages'],
  ['decode', 'explain datagrams given as hex or in a capture'],
  ['completion', 'complete commands in bash, zsh or fish when Tab is pressed'],
  ['help', 'explain a command: peerster help node'],
  ['version', 'print the version'],
] as const;

export type CommandName = (typeof COMMANDS)[number][0];

const HELP = `Peerster: a gossip node over UDP with a gRPC API.

Usage: peerster COMMAND [ARGUMENTS]

Commands:
${COMMANDS.map(([name, about]) => `  ${name.padEnd(12)}${about}`).join('\n')}

Examples:
  peerster node -name=alice -UIPort=10000 -gossipAddr=127.0.0.1:5000
  peerster node -name=bob -UIPort=10001 -gossipAddr=127.0.0.1:5001 -peers=127.0.0.1:5000
  peerster send "hello" && peerster watch --address 127.0.0.1:10001 --from-beginning
  peerster network up

peerster help COMMAND explains a command with its options and examples.

Every option has an environment variable, as PEERSTER_NETWORK_UP_NODES; the help names
those that deployments set. It counts where the option is not given; an empty one is
as none. Commas separate the values of a list, as of --public-url; an option that may be
repeated, as --set, takes one value. For all commands,
PEERSTER_ADDRESS is the node or server that they call, PEERSTER_NETWORK the network,
PEERSTER_NODE the node, and PEERSTER_TLS the directory of certificates by which that
server knows them.

Exit status: 0 done, 1 failed, 2 used wrongly.
`;

/** One line for a command that does not exist. */
export function unknownCommand(name: string): string {
  const names = COMMANDS.map(([command]) => command);
  const near = suggestSpelling(name, names);
  return `peerster: there is no command "${name}"; ${near === undefined ? 'peerster help lists them' : `did you mean ${near}?`}\n`;
}

/** Prints help and version without loading a command. Returns the exit status; undefined for all other arguments. */
export function tryFastPath(argv: readonly string[], io: Pick<Io, 'out' | 'err'>): number | undefined {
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
        : 'Usage: peerster version\n\nPrints the version of the program, and the commit that it was built from.\n',
    );
    return 0;
  }
  if (name === 'version' || /^--?(v|version)$/.test(name)) {
    io.out(`${versionInWords(VERSION, COMMIT)}\n`);
    return 0;
  }
  return undefined;
}
