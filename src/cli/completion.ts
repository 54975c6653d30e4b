// `peerster completion`: shell completion for bash, zsh and fish.
//
// The generated script calls `peerster completion SHELL --line LINE` whenever the user presses Tab. The candidates come
// from the commands' own parsers, so the script does not need to change when a command does.
//
// The @bomb.sh/tab library (0.0.23) cannot replace this module. It does not complete file names, does not wait for
// asynchronous candidates, and passes candidates to the shell unescaped.

import type { ServerConnection } from '../../clients/typescript/src/connect.js';
import { splitShellWords } from '../testbed/scenario/programs/commands.js';
import { DEFAULT_SERVER_ADDRESS, parseUiAddress, readCredentials } from './connection/options.js';
import { COMMANDS } from './help.js';
import type { Command, Io } from './io.js';
import { commanderCommand } from './parser/commander-command.js';
import { Argument, Option, Parser } from './parser/declarations.js';
import { readEnvVar } from './parser/environment.js';

const EXAMPLES = `
Examples:
  eval "$(peerster completion bash)"      # in ~/.bashrc
  source <(peerster completion zsh)       # in ~/.zshrc, after compinit
  peerster completion fish | source       # in ~/.config/fish/config.fish

If peerster is an alias, load the script after defining the alias.`;

/**
 * Loads a command by name. Returns undefined for unknown commands and for `help` and `version`, which have no parser.
 */
type LoadCommand = (name: string, subcommand?: string) => Promise<Command> | undefined;

/** Creates the `peerster completion SHELL` command. */
export function completionCommand(load: LoadCommand): Command {
  return commanderCommand((io) =>
    new Parser('peerster completion')
      .description(
        'Prints a shell script that completes commands, options and values. Network and node names are also completed if a network server is reachable.',
      )
      .addArgument(new Argument('<shell>', 'shell to generate the script for').choices(Object.keys(SHELLS)))
      .addOption(new Option('--line <line>', 'print the completions for this command line').hideHelp())
      .addHelpText('after', EXAMPLES)
      .action(async (shell: keyof typeof SHELLS, { line }: { readonly line?: string }) => {
        const { script, format } = SHELLS[shell];
        if (line === undefined) return io.out(script);
        for (const candidate of await findCandidates(line, load, io)) io.out(`${format(candidate)}\n`);
      }),
  );
}

interface Shell {
  /**
   * Script that the shell sources once. It calls this program on each Tab press, and falls back to file names if the
   * program prints no candidates.
   */
  readonly script: string;
  readonly format: (candidate: Candidate) => string;
}

const BASH = String.raw`# Bash also splits words at = and :, so strip that prefix from each completion.
_peerster() {
  local line=${'$'}{COMP_LINE:0:COMP_POINT}
  local word=${'$'}{line##*[[:space:]]}
  local before=${'$'}{word%"${'$'}{word##*[=:]}"}
  local IFS=$'\n' candidate
  COMPREPLY=()
  # Use a loop, because bash 3.2 joins the elements if it strips a prefix from a whole array.
  for candidate in $(peerster completion bash --line "$line" 2>/dev/null </dev/null); do
    COMPREPLY[${'$'}{#COMPREPLY[@]}]=${'$'}{candidate#"$before"}
  done
}
complete -o bashdefault -o default -F _peerster peerster
`;

const ZSH = String.raw`#compdef peerster
_peerster() {
  local -a found
  found=(${'$'}{(f)"$(peerster completion zsh --line "${'$'}{(j: :)words[1,CURRENT-1]} $PREFIX" 2>/dev/null </dev/null)"})
  if (( $#found )); then _describe peerster found; else _files; fi
}
if [[ $funcstack[1] == _peerster ]]; then _peerster "$@"; else compdef _peerster peerster; fi
`;

const FISH = String.raw`function __peerster_complete
  set -l found (peerster completion fish --line (commandline -cp | string collect) 2>/dev/null </dev/null)
  if set -q found[1]
    printf '%s\n' $found
  else
    __fish_complete_path (commandline -ct)
  end
end
complete -c peerster -f -a '(__peerster_complete)'
`;

/**
 * Escapes a candidate for bash, which inserts completions verbatim. Names from a server are untrusted, and a node could
 * be named `$(rm -r ~)`. The characters = and : stay unescaped because bash splits words there.
 */
function escapeWord(word: string): string {
  return word.replaceAll(/[^\p{L}\p{N}_.,:=@%+/-]/gu, String.raw`\$&`);
}

const SHELLS: Readonly<Record<'bash' | 'zsh' | 'fish', Shell>> = {
  bash: { script: BASH, format: ({ word }) => escapeWord(word) },
  zsh: {
    script: ZSH,
    format: ({ word, description }) =>
      `${word.replaceAll(':', String.raw`\:`)}${description === '' ? '' : `:${description}`}`,
  },
  fish: { script: FISH, format: ({ word, description }) => `${word}\t${description}` },
};

/** A possible completion of the word at the cursor. */
interface Candidate {
  readonly word: string;
  readonly description: string;
}

/** Returns the completions for the last word of a line. The result is empty if a file name or free text is expected. */
async function findCandidates(line: string, load: LoadCommand, io: Io): Promise<readonly Candidate[]> {
  const words = splitLine(line);
  if (words === undefined) return [];
  const [name = '', ...rest] = words[0] === 'help' ? words.slice(1) : words;
  const prefix = rest.at(-1);
  const all = COMMANDS.map(([word, description]) => ({ word, description }));
  if (prefix === undefined) return filterByPrefix(name, all);
  const command = await load(name, rest.slice(0, -1)[0]);
  if (command === undefined) return [];
  const context = parseCursorContext(command.parser(io), rest.slice(0, -1));
  return filterByPrefix(prefix, await listCandidates(context, prefix, io));
}

function filterByPrefix(prefix: string, candidates: readonly Candidate[]): readonly Candidate[] {
  return candidates.filter(({ word }) => word.startsWith(prefix));
}

async function listCandidates(context: CursorContext, prefix: string, io: Io): Promise<readonly Candidate[]> {
  const { parser, allowsOption, value } = context;
  const [, name = ''] = /^(--?[^=]+)=/.exec(prefix) ?? [];
  const option = allowsOption ? parser.findOption(name) : undefined;
  if (option?.required === true)
    return (await listValues(option, context, io)).map((each) => ({ word: `${name}=${each}`, description: '' }));
  const help = parser.createHelp();
  if (allowsOption && prefix.startsWith('-'))
    return help
      .visibleOptions(parser)
      .flatMap((each) => getOptionNames(each).map((word) => ({ word, description: each.description })));
  const subcommands = allowsOption ? help.visibleCommands(parser) : [];
  const values = value === undefined ? [] : await listValues(value, context, io);
  return [
    ...subcommands.map((each) => ({ word: each.name(), description: each.summary() || each.description() })),
    ...values.map((word) => ({ word, description: '' })),
  ];
}

/** Returns the long and short names of an option, including their dashes. */
function getOptionNames({ long, short }: Pick<Option, 'long' | 'short'>): readonly string[] {
  return [long, short].filter((name) => name !== undefined);
}

async function listValues(value: Option | Argument, context: CursorContext, io: Io): Promise<readonly string[]> {
  const { completions = () => value.argChoices ?? [] } = value.rules;
  return typeof completions === 'string' ? fetchServerNames(completions, context, io) : completions();
}

/** Maximum time to wait for a server after the user presses Tab. */
const SERVER_TIMEOUT_MS = 500;
/** Maximum number of node names to fetch for a completion. */
const MAX_NODE_NAMES = 200;

/**
 * Fetches the network names, or the node names of one network, from the server that the command would call. Returns an
 * empty list if the server does not respond in time or the call fails.
 */
async function fetchServerNames(
  what: 'networks' | 'nodes',
  { parser, optionValues }: CursorContext,
  { env }: Io,
): Promise<readonly string[]> {
  const valueOf = (option: string, variable: string) => optionValues.get(option) ?? readEnvVar(env, variable);
  if (parser.findOption('--address') === undefined) return [];
  const address = valueOf('--address', 'PEERSTER_ADDRESS') ?? DEFAULT_SERVER_ADDRESS;
  const { connectToServer } = await import('../../clients/typescript/src/connect.js');
  const options = { signal: AbortSignal.timeout(SERVER_TIMEOUT_MS) };
  const credentials = {
    tls: valueOf('--tls', 'PEERSTER_TLS'),
    tokenFile: valueOf('--token-file', 'PEERSTER_TOKEN_FILE'),
  };
  let server: ServerConnection | undefined;
  try {
    server = connectToServer(parseUiAddress(address), await readCredentials(credentials));
    if (what === 'networks') return (await server.networks.listNetworks({}, options)).networks.map(({ name }) => name);
    const network = valueOf('--network', 'PEERSTER_NETWORK') ?? '';
    return (await server.networks.listNodes({ network, pageSize: MAX_NODE_NAMES }, options)).nodes.map(
      ({ name }) => name,
    );
  } catch {
    return [];
  } finally {
    await server?.close();
  }
}

/**
 * Splits a line into shell words, omitting the program name. The last word is the one being typed and may be empty.
 * Returns undefined if the line ends inside a quote.
 */
function splitLine(line: string): readonly string[] | undefined {
  try {
    const words = splitShellWords(line).slice(1);
    return /(?<!\\)\s$/.test(line) ? [...words, ''] : words;
  } catch {
    return undefined;
  }
}

/** The parser state at the cursor, which determines the possible completions. */
interface CursorContext {
  readonly parser: Parser;
  /** The option whose value is expected, or otherwise the next positional argument. */
  readonly value: Option | Argument | undefined;
  /** Whether an option is allowed at the cursor. */
  readonly allowsOption: boolean;
  /** Values of the options before the cursor, by long name. */
  readonly optionValues: ReadonlyMap<string, string>;
}

/** Returns the parser state after `words`, following subcommands and options as the command's parser would. */
function parseCursorContext(command: Parser, words: readonly string[]): CursorContext {
  const optionValues = new Map<string, string>();
  let [parser, position, isAfterDoubleDash] = [command, 0, false];
  let pendingOption: Option | undefined; // An option whose value is the next word.
  for (const word of words) {
    const [name = '', value] = word.split(/=(.*)/s);
    const option = isAfterDoubleDash ? undefined : parser.findOption(name);
    const subcommand = parser.findSubcommand(word);
    if (pendingOption !== undefined) {
      optionValues.set(pendingOption.long as string, word);
      pendingOption = undefined;
    } else if (word === '--') isAfterDoubleDash = true;
    else if (option?.required === true && value === undefined) pendingOption = option;
    else if (option?.required === true) optionValues.set(option.long as string, value as string);
    else if (subcommand !== undefined) parser = subcommand;
    else if (isAfterDoubleDash || !word.startsWith('-')) position++;
  }
  const last = parser.registeredArguments.at(-1);
  const next = parser.registeredArguments[position] ?? (last?.variadic === true ? last : undefined);
  return {
    parser,
    value: pendingOption ?? next,
    allowsOption: pendingOption === undefined && !isAfterDoubleDash,
    optionValues,
  };
}
