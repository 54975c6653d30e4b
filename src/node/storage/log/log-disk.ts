// What a log needs of a disk, so that tests can give it one that fails, and when its writes are safe from a power cut.
import { invalidRequest } from '../../../core/protocol/errors.js';

/** Called when a disk has done something: with the error where it failed. */
export type OnDone = (error: Error | null) => void;

/**
 * The directory of a log: on a real disk, or in the emulator what plays one. It is read at once, when a node starts, and written while the node
 * goes on. Calls without a callback throw what fails.
 */
export interface LogDisk {
  /** Another one after each start of the machine: what was written and not synced may be lost then. Empty where that is not known. */
  readonly bootId: string;
  /** The names of the files, of new ones only once they are kept. */
  list(): readonly string[];
  open(name: string): LogFile;
  /** Makes an empty file, which is gone at the next start unless it was kept. */
  create(name: string): LogFile;
  /** Gives a new file its name, for good; one that has it already keeps it. What was written before must be synced: so a file whose beginning cannot be read is always a damaged one. */
  keep(name: string, onDone: OnDone): void;
  /** Removes a file for good: after `onDone` no crash brings it back. One that is not there any more is no error. */
  remove(name: string, onDone: OnDone): void;
  /** How far the log has come at least, as was noted beside its files: a backup that is copied over these does not take it away. */
  readonly progress?: Progress | undefined;
  /** Notes how far the saved log has come, for the next start. Where that fails, only an old backup is harder to recognize. */
  noteProgress?(progress: Progress, onDone: () => void): void;
}

/** How far a log has come. */
export interface Progress {
  /** The position after its last message. */
  readonly end: number;
  /** The first id of its node that is free. */
  readonly nextOwnId: number;
}

/** A file that only grows. What was written is never written over, but with the same bytes. */
export interface LogFile {
  /** Another one for a copy: so a log that was restored from a backup is recognized. */
  readonly identity: string;
  /** In bytes, when it was opened. */
  readonly size: number;
  /** Fills `target` from byte `at` on. */
  read(at: number, target: Uint8Array): void;
  /** `bytes` stay as they are until `onDone`. After an error any part of them may be in the file. */
  write(at: number, bytes: Uint8Array, onDone: OnDone): void;
  /** Everything written before the call is on the disk after it, whatever happens to the machine. */
  sync(onDone: OnDone): void;
  /** Once what was begun has ended. */
  close(): void;
}

export const SYNC_MODES = ['always', 'interval'] as const;

/**
 * When a message counts as saved. `always`: once it is synced, and survives a crash of the machine. `interval`: once it is written, and survives the end of
 * the process; the host calls `sync` every 100 ms.
 */
export type SyncMode = (typeof SYNC_MODES)[number];

/** Throws INVALID_REQUEST. */
export function checkSyncMode(text: string): SyncMode {
  const mode = SYNC_MODES.find((each) => each === text);
  if (mode === undefined) throw invalidRequest(`invalid sync mode "${text}": must be ${SYNC_MODES.join(' or ')}`);
  return mode;
}
