import { createHash, randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { invalidSetting } from '../../core/protocol/errors.js';
import { fileVersion } from '../../node/storage/blobs/stored-file.js';
import { createFile } from '../../node/storage/partial-files.js';
import { type AccessScope, isScope, SCOPES } from './scope.js';

/** ms after which the file is looked at again: a token whose line is gone counts no longer. */
const CHECK_INTERVAL = 1_000;

/** A file of tokens, each on a line with its scope before it. It is made with one new token where there is none. */
export class TokenFile {
  readonly path: string;
  /** Called with a sentence for people where the file has changed and cannot be used as it is. */
  onFault: (fault: string) => void = () => {};
  /** By the hashes of the tokens, so that the time of a search says nothing of them. */
  private scopes: ReadonlyMap<string, AccessScope> = new Map();
  private version = '';
  private checkedAt = 0;

  /** Throws INVALID_SETTING for a file that cannot be read, or has something else in it. */
  constructor(path: string) {
    this.path = resolve(path);
    try {
      createFile(
        this.path,
        `# Bearer tokens, one per line, in the form "SCOPE TOKEN". Scopes: ${SCOPES.join(', ')}.\nadmin ${randomBytes(32).toString('hex')}\n`,
      );
      this.scopes = parseTokens(readFileSync(this.path, 'utf8'));
    } catch (error) {
      throw invalidSetting(`cannot load token file ${path}: ${(error as Error).message}`);
    }
  }

  /** The scope of a token; undefined: nobody has it, or no longer. */
  find(token: string): AccessScope | undefined {
    if (performance.now() - this.checkedAt > CHECK_INTERVAL) this.refresh();
    return this.scopes.get(hash(token));
  }

  /** Reads the file again where it has changed. One that is gone has no tokens. */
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
        this.onFault(`rejecting all tokens until the token file can be read: ${(error as Error).message}`);
      [this.scopes, this.version] = [new Map(), ''];
    }
  }

  /** A slip of the pen must not lock everybody out: with a wrong line the tokens stay as they were. */
  private replaceTokens(text: string): void {
    try {
      this.scopes = parseTokens(text);
    } catch (error) {
      this.onFault(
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

/** `TOKEN`, of the scope admin, or `SCOPE TOKEN`. */
function parseLine(line: string, number: number): [hash: string, scope: AccessScope] {
  const [first = '', second, ...rest] = line.split(/\s+/);
  if (line.includes('#')) throw new Error(`line ${number}: a token must not contain "#", which starts a comment`);
  if (second === undefined && !isScope(first)) return [hash(first), 'admin']; // a scope alone has lost its token
  if (second !== undefined && isScope(first) && rest.length === 0) return [hash(second), first];
  throw new Error(`line ${number}: expected "TOKEN" or "SCOPE TOKEN", where SCOPE is one of ${SCOPES.join(', ')}`);
}

function hash(token: string): string {
  return createHash('sha256').update(token).digest('base64');
}
