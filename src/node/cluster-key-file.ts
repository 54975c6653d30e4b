// The file of cluster keys (--cluster-key). See "Rotate the key" in docs/guides/run-a-cluster.md.
//
// The file has one key per line: 32 bytes in base64. Empty lines and lines that start with `#` are ignored. The first
// key encrypts, and all keys decrypt. Error messages and logs never quote the file, because any line may be a key.

import { createHash, randomBytes } from 'node:crypto';
import { statSync } from 'node:fs';
import { invalidSetting, PeersterError } from '../core/protocol/errors.js';
import { createFile } from '../system/partial-files.js';
import { readTextFile } from '../system/read-bounded.js';
import { CLUSTER_KEY_BYTES, MAX_CLUSTER_KEYS } from '../wire/encryption/cipher-suite.js';
import type { DiagnosticReporter } from './logging/logger.js';
import { fileVersion } from './storage/blobs/stored-file.js';

/** Matches the base64 encoding of 32 bytes. */
const KEY_PATTERN = /^[A-Za-z0-9+/]{43}=$/;
/** Number of characters in a key. */
const KEY_LENGTH = 44;
/** Interval between checks for changes. File system notifications would miss renames and replaced symbolic links. */
const RELOAD_INTERVAL_MS = 1_000;

/**
 * Atomically creates a file with one random key that only its owner can read.
 *
 * @returns False if the file already exists, in which case it is left unchanged.
 */
export function createClusterKeyFile(path: string): boolean {
  return createFile(path, `${randomBytes(CLUSTER_KEY_BYTES).toString('base64')}\n`);
}

/** The keys in a cluster key file, which is reloaded when it changes. */
export class ClusterKeyFile {
  /** The keys from the last valid version of the file. */
  keys: readonly Uint8Array[];
  private version = '';
  /** The last error that was logged, so that it is not logged again after every check. */
  private problem: string | undefined;

  /** Loads the file. Throws UNREADABLE_FILE or INVALID_SETTING. */
  constructor(
    private readonly path: string,
    private readonly report: DiagnosticReporter,
  ) {
    this.keys = this.read();
  }

  /** Calls `onChange` whenever the file has been reloaded, until `signal` is aborted. */
  watch(onChange: (keys: readonly Uint8Array[]) => void, signal: AbortSignal): void {
    const timer = setInterval(() => this.reload() && onChange(this.keys), RELOAD_INTERVAL_MS).unref();
    signal.addEventListener('abort', () => clearInterval(timer), { once: true });
  }

  /** Reloads the file if it has changed, and returns whether it did. After an error, the previous keys stay in use. */
  private reload(): boolean {
    const { path, report } = this;
    // A failed read is repeated, because fixing the permissions does not change the file's version.
    if (this.problem === undefined && this.isUnchanged()) return false;
    try {
      this.keys = this.read();
    } catch (error) {
      const { message } = error as Error;
      if (message !== this.problem) report('error', `keeping the previous cluster keys: ${message}`, { path });
      this.problem = message;
      return false;
    }
    this.problem = undefined;
    report('info', 'reloaded the cluster keys', { path, fingerprints: this.keys.map(fingerprintOfKey).join(',') });
    return true;
  }

  private isUnchanged(): boolean {
    try {
      return fileVersion(this.path) === this.version;
    } catch {
      return false;
    }
  }

  private read(): readonly Uint8Array[] {
    const { path } = this;
    try {
      // Take the version first, so that a change during the read causes another reload.
      this.version = fileVersion(path);
      const stats = statSync(path);
      if (!stats.isFile()) throw invalidSetting('must be a regular file');
      const keys = parseClusterKeys(readTextFile(path, 'credentialFile'));
      this.checkPermissions(stats.mode, stats.uid);
      return keys;
    } catch (error) {
      if (error instanceof PeersterError) throw invalidSetting(`invalid cluster key file ${path}: ${error.message}`);
      const { code = '', message } = error as NodeJS.ErrnoException;
      if (code === 'ENOENT' && KEY_PATTERN.test(path.slice(-KEY_LENGTH)))
        throw invalidSetting(
          'the cluster key must be the path of a key file, not the key itself; store the key in a file with mode 0600',
        );
      const advice =
        code === 'ENOENT'
          ? 'copy the file from another member, or run "peerster cluster-key create" for a new cluster'
          : "make the file readable for the node's user";
      throw new PeersterError('UNREADABLE_FILE', `cannot read cluster key file ${path}: ${message}; ${advice}`, {
        system: code,
      });
    }
  }

  private checkPermissions(mode: number, owner: number): void {
    if (process.getuid === undefined) return; // Windows has no permission bits.
    // Do not warn that the group can read a file that belongs to another user. The node then needs that permission to
    // read the file, for example with `fsGroup` in Kubernetes.
    const forbidden = owner === process.getuid() ? 0o077 : 0o027;
    if ((mode & forbidden) === 0) return;
    const { path } = this;
    const octal = (mode & 0o777).toString(8).padStart(4, '0');
    this.report(
      'warn',
      `cluster key file ${path} has permissions ${octal}, so other users can access it; restrict it with "chmod 600"`,
      { path },
    );
  }
}

/** Parses the text of a key file and removes duplicate keys. Throws INVALID_SETTING. */
function parseClusterKeys(text: string): readonly Uint8Array[] {
  const keys = new Set<string>();
  for (const [index, untrimmed] of text.split('\n').entries()) {
    const line = untrimmed.trim();
    if (line === '' || line.startsWith('#')) continue;
    if (!KEY_PATTERN.test(line))
      throw invalidSetting(
        `line ${index + 1} must be ${CLUSTER_KEY_BYTES} bytes in base64, as written by "peerster cluster-key create"`,
      );
    keys.add(line);
  }
  if (keys.size === 0) throw invalidSetting('it contains no key; generate a key with "peerster cluster-key create"');
  if (keys.size > MAX_CLUSTER_KEYS)
    throw invalidSetting(
      `it contains ${keys.size} keys, but the limit is ${MAX_CLUSTER_KEYS}; remove the keys of earlier rotations`,
    );
  return Array.from(keys, (key) => Buffer.from(key, 'base64'));
}

/** Returns a short identifier of a key that is safe to log. */
function fingerprintOfKey(key: Uint8Array): string {
  return createHash('sha256').update(key).digest('hex').slice(0, 8);
}
