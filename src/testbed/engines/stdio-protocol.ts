// The interface between the emulated engine and stdio nodes: external programs that read events and write actions in
// virtual time. The engine defines the interface, and testbed/external/stdio implements it with real processes.
import type { Settings } from '../../core/protocol/settings.js';
import type { ExternalProgram } from '../scenario/programs/external-program.js';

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
  /** Returns a process of a prepared program immediately. If the process fails to start, its first response throws. */
  start(program: ExternalProgram): ProgramProcess;
}

/** What a program does in one turn, and the lines that say so. */
export interface ProgramAnswer {
  readonly actions: readonly ProgramAction[];
  readonly lines: readonly string[];
}

/** A running program that answers events, each in one call that blocks this process. */
export interface ProgramProcess {
  /** Hands it its first event, or waits on for a moment. Returns whether it has begun to answer, and `answer` will have the rest. */
  begin(event: StartEvent): boolean;
  /** Hands it an event and returns what it does. Throws PROGRAM_FAILED where it has ended, or broke the rules of docs/stdio-nodes.md; it is over then. */
  answer(event: ProgramEvent): ProgramAnswer;
  /** Its node is over. */
  end(): void;
}

/** Gets every turn of the external programs in a run. */
export interface TurnObserver {
  /** `node`: its name. `lines`: what the program answered. May throw PROGRAM_FAILED, which ends the node. */
  add(node: string, event: ProgramEvent, lines: readonly string[]): void;
  /** A node has failed in answer to an event. */
  fail?(node: string, event: ProgramEvent, error: Error): void;
}

/** An event for the program of a node. `now`: ms of the network's time. Addresses are `host:port`. docs/stdio-nodes.md has them as lines. */
export type ProgramEvent = { readonly now: number } & (
  | {
      readonly event: 'start';
      readonly name: string;
      readonly address: string;
      readonly peers: readonly string[];
      readonly seed: number;
      readonly simple: boolean;
      readonly settings: Settings;
    }
  | { readonly event: 'datagram'; readonly from: string; readonly data: Uint8Array }
  | { readonly event: 'timer'; readonly timer: string }
  /** `dest`: of a private message. */
  | { readonly event: 'send'; readonly text: string; readonly dest?: string }
  | { readonly event: 'peer'; readonly add: string }
  | { readonly event: 'peer'; readonly remove: string }
);

export type StartEvent = ProgramEvent & { readonly event: 'start' };

/** What a program does in answer to an event. */
export type ProgramAction =
  | { readonly kind: 'send'; readonly data: Uint8Array; readonly to: string }
  /** `after`: ms; undefined cancels the timer. */
  | { readonly kind: 'timer'; readonly timer: string; readonly after: number | undefined }
  | { readonly kind: 'print'; readonly text: string }
  /** Why a user's command was refused. */
  | { readonly kind: 'error'; readonly reason: string }
  /** The program can take another start event later. */
  | { readonly kind: 'reusable' };
