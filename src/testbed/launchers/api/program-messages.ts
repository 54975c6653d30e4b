// Converts ExternalProgram messages, and enforces the server's policy on running code that clients supply.
import { isAbsolute } from 'node:path';
import type { CallContext } from 'nice-grpc';
import { requireScope } from '../../../api/access/scope.js';
import { toMilliseconds } from '../../../api/messages/durations.js';
import { enumToString } from '../../../api/messages/enums.js';
import { invalidRequest, invalidSetting, PeersterError } from '../../../core/protocol/errors.js';
import type { Duration } from '../../../gen/google/protobuf/duration.js';
import * as api from '../../../gen/peerster/v1alpha/network.js';
import { MAX_TIMER_DELAY_MS } from '../../../system/system-clock.js';
import type { AttachedNode } from '../../scenario/attached-node.js';
import { withDefaultCourseCommands } from '../../scenario/programs/commands.js';
import {
  DEFAULT_PROGRAM,
  DEFAULT_PROGRAM_LIMITS,
  type ExternalProgram,
  hasSockets,
  type ProgramInterface,
  type ProgramLimits,
} from '../../scenario/programs/external-program.js';
import { checkProgram } from '../../scenario/programs/program-check.js';

/**
 * A server's policy for running client-supplied code, together with the default program and attached nodes for its
 * networks.
 */
export interface ProgramPolicy {
  /** Whether requests may specify external programs, which lets clients run commands on the server's machine. */
  readonly allowsPrograms: boolean;
  /** Whether requests may include custom dissemination strategies, which run with the server's privileges. */
  readonly allowsStrategies?: boolean;
  /** Program for nodes that have no program of their own, if the network's engine matches the program's interface. */
  readonly defaultProgram?: ExternalProgram | undefined;
  /** Running nodes to attach to if a request does not list any. */
  readonly attached?: readonly AttachedNode[];
  /** If true, every network gets a private directory, and requests must not contain credential or socket paths. */
  readonly isConfined?: boolean;
  /** Hint for the error message when external programs are not allowed. */
  readonly advice?: string;
  /** Throws MISSING_SCOPE unless the current caller may perform `action`. */
  readonly checkCaller?: (action: string) => void;
}

export const DEFAULT_PROGRAM_POLICY: ProgramPolicy = { allowsPrograms: false };

/**
 * Returns the policy for one call. Running code requires the admin scope, because code has full access to the machine.
 */
export function programPolicyForCall(call: CallContext, policy: ProgramPolicy): ProgramPolicy {
  return { ...policy, checkCaller: (action) => requireScope(call, 'admin', action) };
}

/**
 * Converts and validates an ExternalProgram message. Throws UNSUPPORTED if the server does not allow programs, and
 * otherwise MISSING_SCOPE, INVALID_SETTING or INVALID_REQUEST.
 */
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
  const commands = withDefaultCourseCommands({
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

/**
 * Throws UNSUPPORTED if the server does not allow external programs, and MISSING_SCOPE if the caller may not run them.
 */
export function checkProgramsAllowed({ allowsPrograms, advice, checkCaller }: ProgramPolicy): void {
  // Check the scope first, so that the error does not recommend a flag that would not help this caller.
  checkCaller?.('starting a program');
  const hint = advice ?? 'start it with --allow-programs to let clients run arbitrary commands';
  if (!allowsPrograms) throw new PeersterError('UNSUPPORTED', `this server does not allow external programs; ${hint}`);
}

/** Throws INVALID_SETTING for a relative path, because clients do not know the server's working directory. */
export function checkDirectory({ directory }: ExternalProgram): void {
  if (directory !== undefined && !isAbsolute(directory))
    throw invalidSetting(`invalid directory "${directory}": must be an absolute path on the server`);
}

/** Throws UNSUPPORTED if a program requires a sandbox and this system cannot provide one. */
export async function checkSandboxAvailable(programs: readonly (ExternalProgram | undefined)[]): Promise<void> {
  if (!programs.some((program) => program?.isSandboxed)) return;
  const { sandboxUnavailableReason } = await import('../../supervisor/isolated-run.js');
  const reason = sandboxUnavailableReason();
  if (reason !== undefined)
    throw new PeersterError(
      'UNSUPPORTED',
      `${reason}. Without "sandboxed", the program runs with the server's privileges`,
    );
}

/**
 * Validates a sandboxed program. Throws INVALID_REQUEST for incompatible options, and UNSUPPORTED for nodes that use
 * sockets, because they would share the server's network access.
 */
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
  const found = enumToString(api.ProgramInterface, requested);
  if (found === '')
    throw invalidRequest(`invalid interface ${requested}: must be 1 (sockets), 2 (stdio) or 3 (maelstrom)`);
  return found === 'unspecified' ? 'sockets' : (found as ProgramInterface);
}

function readLimits(message: api.ProgramLimits | undefined): ProgramLimits {
  if (message === undefined) return DEFAULT_PROGRAM_LIMITS;
  const readMs = (limit: Duration | undefined, name: string, fallback: number): number =>
    // Cap each limit at half the maximum timer delay, so that the sum of two limits is still a valid delay.
    limit === undefined ? fallback : Math.min(toMilliseconds(limit, `limits.${name}`), MAX_TIMER_DELAY_MS / 2);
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
