// Programs and strategies that a caller of the API brings along, and who may do that.
import { isAbsolute } from 'node:path';
import type { CallContext } from 'nice-grpc';
import { requireScope } from '../../api/access/scope.js';
import { toMilliseconds } from '../../api/messages/durations.js';
import { toWord } from '../../api/messages/enums.js';
import { invalidRequest, invalidSetting, PeersterError } from '../../core/protocol/errors.js';
import type { Duration } from '../../gen/google/protobuf/duration.js';
import * as api from '../../gen/peerster/v1alpha/network.js';
import { MAX_TIMER_DELAY_MS } from '../../node/udp/system-clock.js';
import type { AttachedNode } from '../scenario/attached-node.js';
import { withCourseCommands } from '../scenario/programs/commands.js';
import {
  DEFAULT_PROGRAM,
  DEFAULT_PROGRAM_LIMITS,
  type ExternalProgram,
  hasSockets,
  type ProgramInterface,
  type ProgramLimits,
} from '../scenario/programs/external-program.js';
import { checkProgram } from '../scenario/programs/program-check.js';

/** The external programs that a server starts as nodes, and other code of its callers that it runs. */
export interface ProgramPolicy {
  /** Requests may name any program. Then every client can run commands on the server's machine. */
  readonly allowsPrograms: boolean;
  /** Network files may bring dissemination strategies of their own, which run with the rights of the server. */
  readonly allowsStrategies?: boolean;
  /** For every node in a process of its own that has no other program. */
  readonly defaultProgram?: ExternalProgram | undefined;
  /** Nodes that run already, for requests that name no others. */
  readonly attached?: readonly AttachedNode[];
  /** What to do for external programs, where requests may name none. */
  readonly advice?: string;
  /** Makes sure that the caller may run code here, where the server allows that at all. Throws MISSING_SCOPE. */
  readonly checkCaller?: (action: string) => void;
}

export const NO_PROGRAMS: ProgramPolicy = { allowsPrograms: false };

/** The policy of a server for one caller: who runs code on its machine can do everything there. */
export function policyFor(call: CallContext, policy: ProgramPolicy): ProgramPolicy {
  return { ...policy, checkCaller: (action) => requireScope(call, 'admin', action) };
}

/** The program of a message. Throws UNSUPPORTED where the server allows none, MISSING_SCOPE, INVALID_SETTING, INVALID_REQUEST. */
export function readProgram(
  message: api.ExternalProgram | undefined,
  policy: ProgramPolicy,
): ExternalProgram | undefined {
  if (message === undefined) return undefined;
  checkProgramsAllowed(policy);
  const {
    node,
    client,
    build,
    directory,
    inPlace: isInPlace,
    sandboxed: isSandboxed,
    readyPattern,
    deliveryPattern,
    limits,
  } = message;
  const commands = withCourseCommands({
    directory: directory || undefined,
    build,
    node: node || undefined,
    client: client || undefined,
  });
  const program = {
    ...DEFAULT_PROGRAM,
    ...commands,
    interface: readInterface(message.programInterface),
    isInPlace,
    isSandboxed,
    readyPattern: readyPattern || undefined,
    deliveryPattern: deliveryPattern || undefined,
    limits: readLimits(limits),
  };
  checkProgram(program);
  checkDirectory(program);
  if (isSandboxed) checkSandbox(program);
  return program;
}

/** Throws UNSUPPORTED for a server that starts no programs of its callers, and MISSING_SCOPE for a caller whose programs it does not start. */
export function checkProgramsAllowed({ allowsPrograms, advice, checkCaller }: ProgramPolicy): void {
  const toDo = advice ?? 'start it with --allow-programs to let clients run arbitrary commands';
  if (!allowsPrograms) throw new PeersterError('UNSUPPORTED', `this server does not allow external programs; ${toDo}`);
  checkCaller?.('starting a program');
}

/** Throws INVALID_SETTING for a relative path: clients do not know where the server runs. */
export function checkDirectory({ directory }: ExternalProgram): void {
  if (directory !== undefined && !isAbsolute(directory))
    throw invalidSetting(`invalid directory "${directory}": must be an absolute path on the server`);
}

/** Throws UNSUPPORTED where this system has no sandbox for the programs that ask for one. */
export async function checkSandboxAvailable(programs: readonly (ExternalProgram | undefined)[]): Promise<void> {
  if (!programs.some((program) => program?.isSandboxed)) return;
  const { sandboxUnavailableReason } = await import('../supervisor/isolated-run.js');
  const reason = sandboxUnavailableReason();
  if (reason !== undefined)
    throw new PeersterError(
      'UNSUPPORTED',
      `${reason}. Without "sandboxed", the program runs with the server's privileges`,
    );
}

/** Throws INVALID_REQUEST, and UNSUPPORTED for nodes on sockets: they reach this server, and so whatever it reaches. */
function checkSandbox(program: ExternalProgram): void {
  const { isInPlace, directory } = program;
  if (directory === undefined)
    throw invalidRequest('a sandboxed program requires "directory", because it can access only its own directory');
  if (isInPlace)
    throw invalidRequest(
      '"in_place" cannot be combined with a sandbox, because each sandboxed node runs in its own copy of the directory',
    );
  if (!hasSockets(program)) return;
  const advice = 'use the STDIO interface, or run a network file with "peerster network run --sandbox"';
  throw new PeersterError(
    'UNSUPPORTED',
    `the server cannot sandbox nodes that use sockets because they need access to the host network; ${advice}`,
  );
}

function readInterface(requested: api.ProgramInterface): ProgramInterface {
  const found = toWord(api.ProgramInterface, requested);
  if (found === '')
    throw invalidRequest(`invalid interface ${requested}: must be 1 (sockets), 2 (stdio) or 3 (maelstrom)`);
  return found === 'unspecified' ? 'sockets' : (found as ProgramInterface);
}

function readLimits(message: api.ProgramLimits | undefined): ProgramLimits {
  if (message === undefined) return DEFAULT_PROGRAM_LIMITS;
  const readMs = (limit: Duration | undefined, name: string, fallback: number): number =>
    limit === undefined ? fallback : Math.min(toMilliseconds(limit, `limits.${name}`), MAX_TIMER_DELAY_MS / 2); // two may be waited for at once
  const { build, start, client, memory, output, openFiles, processes, disk } = DEFAULT_PROGRAM_LIMITS;
  return {
    build: readMs(message.build, 'build', build),
    start: readMs(message.start, 'start', start),
    client: readMs(message.client, 'client', client),
    memory: Number(message.memoryBytes) || memory,
    output: Number(message.outputBytes) || output,
    openFiles: message.openFiles || openFiles,
    processes: message.processes || processes,
    disk: Number(message.diskBytes) || disk,
  };
}
