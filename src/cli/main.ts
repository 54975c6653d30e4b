// Entry point of the main bundle of the `peerster` program. It loads the requested command and runs it.
import { CLIENT_LOADERS } from './client-main.js';
import { type CommandName, formatUnknownCommand, tryPrintHelpOrVersion } from './help.js';
import type { Command, Io } from './io.js';
import { runCommand } from './run-command.js';

/** Loaders by command name. Commands are loaded on demand because test harnesses start hundreds of processes. */
export const LOADERS: Readonly<
  Record<Exclude<CommandName, 'help' | 'version'>, (subcommand?: string) => Promise<Command>>
> = {
  node: async () => (await import('./node/command.js')).nodeCommand,
  ...CLIENT_LOADERS,
  log: async () => (await import('./node/log.js')).logCommand,
  call: async () => (await import('./debug/call.js')).callCommand,
  tls: async () => (await import('./node/tls.js')).tlsCommand,
  network: async (subcommand) => (await import('./network/command.js')).loadNetworkCommand(subcommand),
  conform: async () => (await import('./coursework/conform.js')).conformCommand,
  grade: async () => (await import('./coursework/grade.js')).gradeCommand,
  course: async () => (await import('./coursework/course.js')).courseCommand,
  'cluster-key': async () => (await import('./node/cluster-key.js')).clusterKeyCommand,
  decode: async () => (await import('./debug/decode.js')).decodeCommand,
  completion: async () =>
    (await import('./completion.js')).completionCommand((name, subcommand) =>
      isLoadable(name) ? LOADERS[name](subcommand) : undefined,
    ),
};

/**
 * Runs a command line. Errors are printed to standard error instead of being thrown.
 *
 * @param argv The arguments after the program name.
 * @returns The exit status, usually 0 for success, 1 for failure or 2 for a usage error.
 */
export async function main(argv: readonly string[], io: Io): Promise<number> {
  const [name, ...rest] = argv;
  const fastStatus = tryPrintHelpOrVersion(argv, io);
  if (fastStatus !== undefined) return fastStatus;
  if (name === 'help') return printFullHelp(rest, io);
  if (name !== undefined && isLoadable(name)) return runCommand(name, () => LOADERS[name](rest[0]), rest, io);
  io.err(formatUnknownCommand(name as string));
  return 2;
}

/** Runs `peerster help COMMAND [SUBCOMMAND]`. */
async function printFullHelp([name = '', ...rest]: readonly string[], io: Io): Promise<number> {
  if (!isLoadable(name)) return main([name], io); // Handles `--help`, or reports the unknown command.
  const load = async () =>
    (await import('./parser/commander-command.js')).fullHelpCommand(await LOADERS[name](rest[0]));
  return runCommand('help', load, rest, io);
}

function isLoadable(name: string): name is keyof typeof LOADERS {
  return Object.hasOwn(LOADERS, name);
}
