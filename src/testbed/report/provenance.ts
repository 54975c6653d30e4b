// What results were made from and by. Runs, comparisons and sweeps all record the same, so that they can be repeated.
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { type Settings, settings } from '../../core/protocol/settings.js';
import { COMMIT, formatVersion, VERSION } from '../../version.js';
import { decodeText } from '../scenario/decode-text.js';
import type { Scenario } from '../scenario/scenario.js';
import { findRunningProgram } from '../supervisor/built-program.js';

export interface Provenance {
  /** With a hash of the built program after a plus, which is no commit: between two releases it may play the same run in another way. */
  readonly version: string;
  readonly commit?: string | undefined;
  /** The version of Node. */
  readonly nodeVersion: string;
  readonly command: string;
  readonly settings: Settings;
  readonly files: readonly SourceFile[];
}

/** `sources`: the network file, and all files that it or the command names, by their paths. */
export function provenanceOf(
  command: string,
  scenario: Pick<Scenario, 'settings'>,
  sources: Iterable<readonly [path: string, bytes: Uint8Array]>,
): Provenance {
  const files = [...sources].map(([path, bytes]) => describeSource(path, bytes));
  return {
    version: describeProgram(),
    commit: COMMIT,
    nodeVersion: process.version,
    command,
    settings: settings(scenario.settings),
    // A file may be read several times. Two of one path may differ where two files name them.
    files: [...new Map(files.map((file) => [`${file.sha256} ${file.path}`, file])).values()],
  };
}

export function provenanceInWords({ version, commit, nodeVersion, command }: Provenance): string {
  return `peerster ${formatVersion(version, commit)}, Node ${nodeVersion}: ${command}`;
}

function describeProgram(): string {
  const program = findRunningProgram();
  return program === undefined ? VERSION : `${VERSION}+${hashOf(readFileSync(program)).slice(0, 8)}`;
}

function hashOf(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex');
}

/** Bytes. The text of a larger file would make a report that nobody can read; its hash tells whether another file is the same. */
const MOST_TEXT_BYTES = 65_536;

/** A file that a run was made from. */
export interface SourceFile {
  /** As the user or the network file gives it. */
  readonly path: string;
  readonly bytes: number;
  readonly sha256: string;
  /** Undefined for more than 64 KiB. */
  readonly text?: string;
}

function describeSource(path: string, bytes: Uint8Array): SourceFile {
  return {
    path,
    bytes: bytes.length,
    sha256: hashOf(bytes),
    ...(bytes.length <= MOST_TEXT_BYTES && { text: decodeText(bytes) }),
  };
}
