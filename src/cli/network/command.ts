// `peerster network`: the list of its subcommands.

import { type Command, type Io, UsageError } from '../io.js';
import { commanderCommand } from '../parser/commander-command.js';
import { Parser } from '../parser/declarations.js';

/** Loaders of the subcommands by help heading and name, in the order in which the help lists them. */
const SUBCOMMANDS: Record<string, Record<string, () => Promise<(io: Io) => Parser>>> = {
  'Server commands:': {
    up: async () => (await import('./up/parser.js')).upParser,
    serve: async () => (await import('./serve/parser.js')).serveParser,
  },
  'Network file commands:': {
    run: async () => (await import('./run/parser.js')).createRunParser,
    check: async () => (await import('./check.js')).createCheckParser,
    sweep: async () => (await import('./sweep/parser.js')).createSweepParser,
    shrink: async () => (await import('./shrink/parser.js')).shrinkParser,
    render: async () => (await import('./render/parser.js')).renderParser,
    worker: async () => (await import('./worker.js')).createWorkerParser,
  },
  'Management commands:': {
    create: async () => (await import('./client/commands/create.js')).networkCreateParser,
    list: async () => (await import('./client/commands/list.js')).networkListParser,
    get: async () => (await import('./client/commands/get.js')).networkGetParser,
    delete: async () => (await import('./client/commands/delete.js')).networkDeleteParser,
    advance: async () => (await import('./client/commands/advance.js')).networkAdvanceParser,
    'run-until': async () => (await import('./client/commands/run-until.js')).networkRunUntilParser,
    add: async () => (await import('./client/commands/add.js')).networkAddParser,
    remove: async () => (await import('./client/commands/remove.js')).networkRemoveParser,
    link: async () => (await import('./client/commands/link.js')).networkLinkParser,
    unlink: async () => (await import('./client/commands/unlink.js')).networkUnlinkParser,
    move: async () => (await import('./client/commands/move.js')).networkMoveParser,
  },
  'Inspection commands:': {
    watch: async () => (await import('./client/commands/watch.js')).networkWatchParser,
    explain: async () => (await import('./client/commands/explain.js')).networkExplainParser,
    report: async () => (await import('./client/commands/report.js')).networkReportParser,
  },
  'Fault injection commands:': {
    fault: async () => (await import('./client/commands/fault.js')).networkFaultParser,
    partition: async () => (await import('./client/commands/partition.js')).networkPartitionParser,
    heal: async () => (await import('./client/commands/heal.js')).networkHealParser,
    crash: async () => (await import('./client/commands/crash.js')).networkCrashParser,
    restart: async () => (await import('./client/commands/restart.js')).networkRestartParser,
    pause: async () => (await import('./client/commands/pause.js')).networkPauseParser,
    resume: async () => (await import('./client/commands/resume.js')).networkResumeParser,
  },
};

const NETWORK_EXAMPLES = `
Examples:
  peerster network up

Run "peerster help network COMMAND" for all options of a command.`;

/** Likely guesses for which a spelling suggestion would find nothing, or a command that changes the network. */
const SUGGESTED_COMMANDS: ReadonlyMap<string, string> = new Map([
  ['kill', 'crash'],
  ['start', 'up'],
  ['help', 'peerster help network'],
]);

/** Loads the `peerster network` command. If `subcommand` names a subcommand, the others are left out to save time. */
export async function loadNetworkCommand(subcommand?: string): Promise<Command> {
  const all = Object.entries(SUBCOMMANDS).flatMap(([heading, loaders]) =>
    Object.entries(loaders).map(([name, load]) => ({ heading, name, load })),
  );
  const named = all.filter(({ name }) => name === subcommand);
  const loaded = await Promise.all(
    (named.length > 0 ? named : all).map(async (each) => ({ ...each, build: await each.load() })),
  );
  const command = commanderCommand((io) => {
    const parser = new Parser('peerster network')
      .description(
        'Runs, tests and controls networks of gossip nodes. The management, inspection and fault injection commands require a server started by "up" or "serve".',
      )
      .addHelpText('after', NETWORK_EXAMPLES);
    for (const { heading, name, build } of loaded)
      parser.addCommand(build(io).helpGroup(heading), { hidden: name === 'worker' });
    return parser;
  });
  const run = async (argv: readonly string[], io: Io): Promise<number> => {
    if (argv.length === 0)
      throw new UsageError(
        'missing command; use "peerster network up" to start a network, "peerster network run" to run a network file, or --help to list all commands',
      );
    const suggestion = SUGGESTED_COMMANDS.get(argv[0] as string);
    if (suggestion !== undefined) throw new UsageError(`unknown command "${argv[0]}"; did you mean "${suggestion}"?`);
    return command(argv, io);
  };
  return Object.assign(run, { parser: command.parser });
}
