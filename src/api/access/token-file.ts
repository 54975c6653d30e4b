// Loads the bearer tokens that the API accepts from a file, and reloads the file when it changes.

import { createHash, randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { invalidSetting } from '../../core/protocol/errors.js';
import { fileVersion } from '../../node/storage/blobs/stored-file.js';
import { createFile } from '../../node/storage/partial-files.js';
import { ACCESS_SCOPES, type AccessScope, isScope } from './scope.js';

/** Minimum interval between checks of the token file for changes, in milliseconds. */
const RELOAD_INTERVAL_MS = 1_000;

/**
 * A file of bearer tokens, with one `SCOPE TOKEN` entry per line. A missing file is created with one random admin
 * token. The file is reloaded when it changes, so deleting a line revokes the token.
 */
export class TokenFile {
  readonly path: string;
  /** Callback that receives a warning if the file cannot be reloaded. */
  onWarning: (warning: string) => void = () => {};
  /** Scopes, keyed by the SHA-256 hash of the token so that lookup times reveal nothing about the tokens. */
  private scopes: ReadonlyMap<string, AccessScope> = new Map();
  private version = '';
  private checkedAt = 0;

  /** Loads the file. Throws INVALID_SETTING if the file is unreadable or malformed. */
  constructor(path: string) {
    this.path = resolve(path);
    try {
      createFile(
        this.path,
        `# Bearer tokens, one per line, in the form "SCOPE TOKEN". Scopes: ${ACCESS_SCOPES.join(', ')}.\nadmin ${randomBytes(32).toString('hex')}\n`,
      );
      this.scopes = parseTokens(readFileSync(this.path, 'utf8'));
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
    try {
      const version = fileVersion(this.path);
      if (version === this.version) return;
      const text = readFileSync(this.path, 'utf8');
      this.version = version;
      this.replaceTokens(text);
    } catch (error) {
      if (this.scopes.size > 0)
        this.onWarning(`rejecting all tokens until the token file can be read: ${(error as Error).message}`);
      [this.scopes, this.version] = [new Map(), ''];
    }
  }

  /**
   * Replaces the tokens with the ones in `text`. If a line is malformed, the previous tokens stay valid, so that a typo
   * does not lock clients out.
   */
  private replaceTokens(text: string): void {
    try {
      this.scopes = parseTokens(text);
    } catch (error) {
      this.onWarning(
        `cannot reload token file ${this.path}: ${(error as Error).message}; the previous tokens remain valid until the file is fixed`,
      );
    }
  }
}

function parseTokens(text: string): ReadonlyMap<string, AccessScope> {
  const scopes = new Map<string, AccessScope>();
  for (const [index, untrimmed] of text.split('\n').entries()) {
    const line = untrimmed.replace(/(^|\s)#.*/, '').trim();
    if (line !== '') scopes.set(...parseLine(line, index + 1));
  }
  return scopes;
}

/** Parses a line of the form `SCOPE TOKEN`, or `TOKEN` for a token with the admin scope. */
function parseLine(line: string, number: number): [hash: string, scope: AccessScope] {
  const [first = '', second, ...rest] = line.split(/\s+/);
  if (line.includes('#')) throw new Error(`line ${number}: a token must not contain "#", which starts a comment`);
  // A line that contains only a scope name is missing its token. Do not mistake the scope name for an admin token.
  if (second === undefined && !isScope(first)) return [hash(first), 'admin'];
  if (second !== undefined && isScope(first) && rest.length === 0) return [hash(second), first];
  throw new Error(
    `line ${number}: expected "TOKEN" or "SCOPE TOKEN", where SCOPE is one of ${ACCESS_SCOPES.join(', ')}`,
  );
}

function hash(token: string): string {
  return createHash('sha256').update(token).digest('base64');
}
