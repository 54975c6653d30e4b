// Validates the configuration of external programs before they are built or started.

import { invalidSetting, PeersterError } from '../../../core/protocol/errors.js';
import { catchError } from '../catch-error.js';
import { parseClientCommand, parseMessagesCommand, parseNodeCommand, parseStdioCommand } from './commands.js';
import { COURSE_SINCE_2021 } from './courses/since-2021.js';
import {
  courseOfNetwork,
  courseOfProgram,
  ENGINE_BY_INTERFACE,
  type ExternalProgram,
  needsRecipe,
  type ProgramAssignment,
  type ProgramInterface,
} from './external-program.js';

/** Matches a command whose executable is a relative path, as opposed to a bare name or an absolute path. */
const RELATIVE = /^(?!["']?(?:[a-z]:)?\/)[^/\s]+\//i;

const NO_COMMAND_MESSAGE =
  'set "node" to the command that starts a node, or set only "directory" to detect the build and start commands automatically';

const MAELSTROM_KEYS_MESSAGE =
  'Maelstrom nodes require the "node" command and do not support "client", "readyPattern" or "deliveryPattern"';

const HTTP_KEYS_MESSAGE =
  'nodes that use the 2021 course protocol are controlled over HTTP; they require the "node" command and do not support "client" or "deliveryPattern"';

const PARSE_NODE: Readonly<Record<ProgramInterface, (text: string) => unknown>> = {
  sockets: parseNodeCommand,
  stdio: parseStdioCommand,
  maelstrom: parseMessagesCommand,
  http: (text) => parseNodeCommand(text, COURSE_SINCE_2021.programs),
};

/**
 * Validates the configuration of an external program.
 *
 * @throws INVALID_SETTING with a message that lists all problems and how to fix them.
 */
export function checkProgram(program: ExternalProgram): void {
  const problems = findProgramProblems(program);
  if (problems.length > 0) throw invalidSetting(problems.map(({ message }) => message).join('; '));
}

/** Returns each problem that prevents a program from starting, with the keys that may hold its cause. */
export function findProgramProblems(program: ExternalProgram): readonly { keys: string[]; message: string }[] {
  const { node, client, readyPattern, deliveryPattern, interface: connection } = program;
  const check = (keys: string[], attempt: () => unknown) => {
    const error = catchError(attempt);
    return error === undefined ? [] : [{ keys, message: error.message }];
  };
  return [
    check(
      ['node'],
      () => !needsRecipe(program) && (node === '' ? reject(NO_COMMAND_MESSAGE) : PARSE_NODE[connection](node)),
    ),
    check(
      ['client', 'readyPattern', 'deliveryPattern'],
      () =>
        connection === 'maelstrom' &&
        (client ?? readyPattern ?? deliveryPattern) !== undefined &&
        reject(MAELSTROM_KEYS_MESSAGE),
    ),
    check(
      ['client', 'deliveryPattern'],
      () => connection === 'http' && (client ?? deliveryPattern) !== undefined && reject(HTTP_KEYS_MESSAGE),
    ),
    check(['client'], () => client !== undefined && parseClientCommand(client)),
    check(['readyPattern'], () => readyPattern !== undefined && checkPattern('readyPattern', readyPattern)),
    check(['deliveryPattern'], () => deliveryPattern !== undefined && checkPattern('deliveryPattern', deliveryPattern)),
    check(['build', 'node'], () => checkDirectory(program)),
  ].flat();
}

function reject(reason: string): never {
  throw invalidSetting(reason);
}

/** Checks that a program has a directory if it has build commands or uses a relative path. */
function checkDirectory({ node, client = '', build, directory }: ExternalProgram): void {
  if (directory !== undefined) return;
  const relative = [node, client].find((command) => RELATIVE.test(command));
  if (build.length === 0 && relative === undefined) return;
  const reason =
    relative === undefined ? 'the program has build commands' : `"${relative.split(/\s/, 1)[0]}" is a relative path`;
  reject(`${reason}, so "directory" must be set to the directory that contains the program`);
}

export const MIXED_PROTOCOLS_MESSAGE =
  'cannot mix protocols in one network. If any node uses the Maelstrom protocol, the 2021 course protocol or a custom protocol, all nodes must use the same "interface". If any node sets "deliveryPattern", all nodes must set it';

/** Throws INVALID_SETTING if a node's program uses a different protocol than the other programs in the network. */
export function checkSameProtocol(program: ExternalProgram, programs: readonly ProgramAssignment[]): void {
  if (courseOfProgram(program) !== courseOfNetwork(programs)) reject(MIXED_PROTOCOLS_MESSAGE);
}

/** Throws UNSUPPORTED if the engine cannot run the program. */
export function checkEngine({ interface: connection }: ExternalProgram, engine: string): void {
  const required = ENGINE_BY_INTERFACE[connection];
  if (engine === required) return;
  const reason = connection === 'stdio' ? 'stdio nodes run in virtual time' : 'external programs run as processes';
  throw new PeersterError('UNSUPPORTED', `${reason}; use the ${required} engine instead of ${engine}`);
}

function checkPattern(key: string, source: string): void {
  try {
    RegExp(source);
  } catch (error) {
    throw invalidSetting(`${key} is not a valid regular expression: ${(error as Error).message}`);
  }
}
