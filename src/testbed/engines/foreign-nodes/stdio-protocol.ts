// The interface between the emulated engine and stdio nodes: external programs that read events and write actions in
// virtual time. The engine defines the interface, and testbed/launchers/stdio implements it with real processes.
import type { SettingName } from '../../../core/protocol/settings.js';
import type { ExternalProgram } from '../../scenario/programs/external-program.js';

/** Starts the programs of stdio nodes. One starter can serve several networks, one after another. */
export interface ProgramStarter {
  /**
   * Builds the program if necessary, and starts enough processes for the given number of nodes.
   *
   * @throws PROGRAM_FAILED or INVALID_REQUEST.
   */
  prepare(program: ExternalProgram, nodes: number): Promise<void>;
  /** Returns the working directory of a prepared program. */
  directoryOf(program: ExternalProgram): string;
  /**
   * Returns a process that runs a prepared program, without waiting for it to start. If it fails to start, the first
   * call to `respond` throws.
   */
  start(program: ExternalProgram): ProgramProcess;
}

/** A program's response to one event: the parsed actions and the raw output lines. */
export interface ProgramResponse {
  readonly actions: readonly ProgramAction[];
  readonly lines: readonly string[];
}

/** A running stdio program. Each event is handled in one synchronous call, which blocks the testbed's process. */
export interface ProgramProcess {
  /**
   * Sends the start event on the first call, then waits briefly. Returns whether the program has begun to respond;
   * `respond` reads the response.
   */
  begin(event: StartEvent): boolean;
  /**
   * Sends an event and returns the response. Throws PROGRAM_FAILED if the program has exited or violates the protocol
   * in docs/reference/stdio-protocol.md. The process is unusable afterward.
   */
  respond(event: ProgramEvent): ProgramResponse;
  /** Returns the PROGRAM_FAILED error of a process that has exited, or has begun to exit, since its last step. */
  findExit?(): Promise<Error | undefined>;
  /** Releases the process when its node stops. */
  end(): void;
}

/** An observer of every step of the stdio nodes in a run. */
export interface StepObserver {
  /**
   * Called with a node's name, the event and the program's response lines. May throw PROGRAM_FAILED to stop the node.
   */
  add(node: string, event: ProgramEvent, lines: readonly string[]): void;
  /** Called when a node fails while handling an event. */
  fail?(node: string, event: ProgramEvent, error: Error): void;
}

/**
 * An input event for a stdio node. `now` is the network time in milliseconds, and addresses are `host:port`. See
 * docs/reference/stdio-protocol.md for the JSON format.
 */
export type ProgramEvent = { readonly now: number } & (
  | {
      readonly event: 'start';
      readonly name: string;
      readonly address: string;
      readonly peers: readonly string[];
      readonly seed: number;
      readonly simple: boolean;
      readonly settings: Readonly<Record<SettingName, number>>;
    }
  | { readonly event: 'datagram'; readonly from: string; readonly data: Uint8Array }
  | { readonly event: 'timer'; readonly timer: string }
  /** A user's request to send a message. `dest` is set for a private message. */
  | { readonly event: 'send'; readonly text: string; readonly dest?: string }
  | { readonly event: 'peer'; readonly add: string }
  | { readonly event: 'peer'; readonly remove: string }
);

export type StartEvent = ProgramEvent & { readonly event: 'start' };

/** An action that a stdio node takes in response to an event. */
export type ProgramAction =
  | { readonly kind: 'send'; readonly data: Uint8Array; readonly to: string }
  /** Sets a timer to fire in `after` milliseconds, or cancels the timer if `after` is undefined. */
  | { readonly kind: 'timer'; readonly timer: string; readonly after: number | undefined }
  | { readonly kind: 'print'; readonly text: string }
  /** Rejects a user's command and gives the reason. */
  | { readonly kind: 'error'; readonly reason: string }
  /** Declares that the process can be reused for another start event. */
  | { readonly kind: 'reusable' };
