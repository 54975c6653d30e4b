// Loads the bearer tokens that the API accepts from a file, and reloads the file when it changes.

import { createHash, randomBytes } from 'node:crypto';
import { resolve } from 'node:path';
import { invalidSetting } from '../../core/protocol/errors.js';
import { fileVersion } from '../../node/storage/blobs/stored-file.js';
import { createFile } from '../../system/partial-files.js';
import { readTextFile } from '../../system/read-bounded.js';
import { ACCESS_SCOPES, type AccessScope, isScope } from './scope.js';

/** Minimum interval between checks of the token file for changes, in milliseconds. */
const RELOAD_INTERVAL_MS = 1_000;

/**
 * A file of bearer tokens, with one `SCOPE TOKEN` entry per line. A missing file is created with one random admin
 * token. The file is reloaded when it changes, and only its current valid lines count. Deleting a line therefore
 * revokes the token, even if the same edit damages the file.
 */
export class TokenFile {
  readonly path: string;
  /** Callback that receives a warning if the changed file is unreadable or has malformed lines. */
  onWarning: (warning: string) => void = () => {};
  /** Scopes, keyed by the SHA-256 hash of the token so that lookup times reveal nothing about the tokens. */
  private scopes: ReadonlyMap<string, AccessScope> = new Map();
  private version = '';
  private checkedAt = 0;
  /** The last warning, so that it is not repeated after every check. */
  private warning: string | undefined;

  /** Loads the file. Throws INVALID_SETTING if the file is unreadable or malformed. */
  constructor(path: string) {
    this.path = resolve(path);
    try {
      createFile(
        this.path,
        `# Bearer tokens, one per line, in the form "SCOPE TOKEN". Scopes: ${ACCESS_SCOPES.join(', ')}.\nadmin ${randomBytes(32).toString('hex')}\n`,
      );
      const { scopes, problem } = readTokens(this.path);
      if (problem !== undefined) throw new Error(problem);
      this.scopes = scopes;
    } catch (error) {
      throw invalidSetting(`cannot load token file ${path}: ${(error as Error).message}`);
    }
  }

  /** Returns the scope of a token, or undefined if the token is unknown or has been revoked. */
  find(token: string): AccessScope | undefined {
    if (performance.now() - this.checkedAt > RELOAD_INTERVAL_MS) this.refresh();
    return this.scopes.get(hash(token));
  }

  /** Reloads the file if it has changed. If the file is missing or unreadable, all tokens are rejected. */
  private refresh(): void {
    this.checkedAt = performance.now();
    let warning: string | undefined;
    try {
      const version = fileVersion(this.path);
      if (version === this.version) return;
      const { scopes, problem } = readTokens(this.path);
      [this.scopes, this.version] = [scopes, version];
      warning = problem && `ignoring the malformed lines of token file ${this.path}: ${problem}`;
    } catch (error) {
      [this.scopes, this.version] = [new Map(), ''];
      warning = `rejecting all tokens until token file ${this.path} can be read: ${(error as Error).message}`;
    }
    if (warning !== undefined && warning !== this.warning) this.onWarning(warning);
    this.warning = warning;
  }
}

/** Returns the tokens on the valid lines of a file, and a description of the first malformed line if there is one. */
function readTokens(path: string): { scopes: ReadonlyMap<string, AccessScope>; problem: string | undefined } {
  const scopes = new Map<string, AccessScope>();
  let problem: string | undefined;
  const lines = readTextFile(path, 'credentialFile').split(/\r\n?|\n/);
  for (const [index, untrimmed] of lines.entries()) {
    const line = untrimmed.replace(/(^|\s)#.*/, '').trim();
    if (line === '') continue;
    const entry = parseLine(line);
    if (typeof entry === 'string') problem ??= `line ${index + 1}: ${entry}`;
    else scopes.set(...entry);
  }
  return { scopes, problem };
}

/** Parses `SCOPE TOKEN`, or `TOKEN` for a token with the admin scope. Returns a message if the line is malformed. */
function parseLine(line: string): [hash: string, scope: AccessScope] | string {
  const [first = '', second, ...rest] = line.split(/\s+/);
  if (line.includes('#')) return 'a token must not contain "#", which starts a comment';
  // A line that contains only a scope name is missing its token. Do not mistake the scope name for an admin token.
  if (second === undefined && !isScope(first)) return [hash(first), 'admin'];
  if (second !== undefined && isScope(first) && rest.length === 0) return [hash(second), first];
  return `expected "TOKEN" or "SCOPE TOKEN", where SCOPE is one of ${ACCESS_SCOPES.join(', ')}`;
}

function hash(token: string): string {
  return createHash('sha256').update(token).digest('base64');
}
