// Provenance records how results were produced: the version, command line, settings and input files. Runs, comparisons
// and sweeps all include it so that they can be reproduced.
import { readFileSync } from 'node:fs';
import { type Settings, settings } from '../../core/protocol/settings.js';
import { sha256Hex } from '../../system/sha256.js';
import { decodeText } from '../../text/utf8.js';
import { COMMIT, formatVersion, VERSION } from '../../version.js';
import { modeOf, type Scenario } from '../scenario/scenario.js';
import { findRunningProgram } from '../supervisor/built-program.js';

export interface Provenance {
  /**
   * Peerster version, followed by `+` and a hash of the bundled program (not a commit hash). The hash is needed because
   * builds between two releases may produce different results from the same seed.
   */
  readonly version: string;
  readonly commit?: string | undefined;
  /** Node.js version. */
  readonly nodeVersion: string;
  readonly command: string;
  readonly settings: Settings;
  readonly files: readonly SourceFile[];
}

/**
 * Returns the version, command line, settings and input files that are needed to reproduce this process's results.
 *
 * @param sources Path and contents of the network file and of every file that it or the command line references.
 */
export function provenanceOf(
  command: string,
  scenario: Scenario,
  sources: Iterable<readonly [path: string, bytes: Uint8Array]>,
): Provenance {
  const files = [...sources].map(([path, bytes]) => describeSource(path, bytes));
  return {
    version: describeProgram(),
    commit: COMMIT,
    nodeVersion: process.version,
    command,
    settings: settings(scenario.settings, modeOf(scenario)),
    // Deduplicate by both hash and path. A file may be read several times, and the same relative path may refer to
    // different files.
    files: [...new Map(files.map((file) => [`${file.sha256} ${file.path}`, file])).values()],
  };
}

export function formatProvenance({ version, commit, nodeVersion, command }: Provenance): string {
  return `peerster ${formatVersion(version, commit)}, Node ${nodeVersion}: ${command}`;
}

function describeProgram(): string {
  const program = findRunningProgram();
  return program === undefined ? VERSION : `${VERSION}+${sha256Hex(readFileSync(program)).slice(0, 8)}`;
}

/** Maximum size of a file that is embedded in a report. Larger files are identified only by their hash. */
const MAX_EMBEDDED_FILE_BYTES = 65_536;

/** An input file of a run. */
export interface SourceFile {
  /** Path as written on the command line or in the network file. */
  readonly path: string;
  readonly bytes: number;
  readonly sha256: string;
  /** Contents of the file. Undefined if the file is larger than 64 KiB or is not valid text. */
  readonly text?: string;
}

function describeSource(path: string, bytes: Uint8Array): SourceFile {
  const file = { path, bytes: bytes.length, sha256: sha256Hex(bytes) };
  try {
    return bytes.length <= MAX_EMBEDDED_FILE_BYTES ? { ...file, text: decodeText(bytes) } : file;
  } catch {
    return file; // The compiler accepts a strategy whose comments are in a legacy encoding.
  }
}
