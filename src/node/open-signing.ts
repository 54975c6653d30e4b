// The keys of a node that signs: its own in a file, and the list of those of others, in which names are looked for again when it has changed.
import { createPrivateKey, type KeyObject } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { bytesEqual, fromHex, toHex } from '../core/hashing/hash.js';
import { invalidRequest, PeersterError } from '../core/protocol/errors.js';
import { validateName } from '../core/protocol/node-name.js';
import type { SigningOptions } from '../core/rumors/signatures.js';
import { ProtobufSignatureScheme } from '../wire/rumor-signatures.js';
import { Ed25519, generateKey, publicKeyOf } from './ed25519.js';
import { fileVersion } from './storage/blobs/stored-file.js';
import { createFile } from './storage/partial-files.js';

export interface SigningFiles {
  /** The file of the private key, made where it is missing. Unset: `sign-key.pem` in the data directory; without one, a new key for each start. */
  readonly key?: string | undefined;
  /** A list of names and public keys: rumors of others are not taken. Unset: a name belongs to the first key that is seen with it. */
  readonly trustedKeys?: string | undefined;
}

/** What an earlier run has left. */
interface SigningHistory {
  readonly directory: string;
  /** The public key that it has signed with, in hex; undefined where it has signed nothing. */
  readonly signingKey: string | undefined;
  /** Whether messages of it may be missing, or it is the first run. */
  readonly isNewIncarnation: boolean;
}

/** The signatures of the node of this name. Throws UNREADABLE_FILE or INVALID_REQUEST. */
export function openSigning(name: string, files: SigningFiles, history: SigningHistory | undefined): SigningOptions {
  const path = files.key ?? (history === undefined ? undefined : join(history.directory, 'sign-key.pem'));
  if (path !== undefined && history?.signingKey !== undefined) checkSameKey(name, path, history.signingKey);
  const isNewKey = path === undefined || !existsSync(path);
  const host = new Ed25519(path === undefined ? generateKey() : openKeyFile(path));
  if (files.trustedKeys !== undefined && path === undefined)
    throw invalidRequest(
      `-trusted-keys requires a persistent signing key, but "${name}" generates a new key at each start; add -sign-key=FILE or -data=DIR`,
    );
  const keys = files.trustedKeys === undefined ? undefined : new KeyListFile(files.trustedKeys);
  if (keys !== undefined) checkOwnKey(name, host.key, keys, files.trustedKeys as string);
  const isHistoryWhole = isNewKey || (history?.signingKey !== undefined && !history.isNewIncarnation);
  const isLostWithKey = files.key === undefined; // the log lies beside the key, or neither is kept
  return { signatures: new ProtobufSignatureScheme(host), keys, isHistoryKnown: isHistoryWhole && isLostWithKey };
}

/** Others drop in silence what a name signs with another key than before. No new one is made in place of one that is missing. */
function checkSameKey(name: string, path: string, signingKey: string): void {
  const isThere = existsSync(path);
  if (isThere && toHex(publicKeyOf(openKeyFile(path))) === signingKey) return;
  throw invalidRequest(
    `${path} ${isThere ? 'contains a different key' : 'is missing'}: other nodes accept messages from "${name}" only with its original signing key; restore that key, or use a new name and a new data directory`,
  );
}

/** Nobody would take the rumors of a node that the list does not know. */
function checkOwnKey(name: string, key: Uint8Array, keys: KeyList, path: string): void {
  const listed = keys.get(name);
  if (listed !== undefined && bytesEqual(listed, key)) return;
  const what =
    listed === undefined
      ? `has no key for "${name}"`
      : `has a key for "${name}" that does not match this node's signing key`;
  throw invalidRequest(`${path} ${what}; put the line "${formatKey(name, key)}" in that file on every node`);
}

/**
 * The private key in a file (PKCS #8, PEM, as `openssl genpkey -algorithm ed25519` makes it). A file that is missing is made, for its owner only.
 * Throws UNREADABLE_FILE.
 */
export function openKeyFile(path: string): KeyObject {
  try {
    createFile(path, generateKey().export({ type: 'pkcs8', format: 'pem' }).toString());
    return checkKind(createPrivateKey(readFileSync(path, 'utf8')));
  } catch (error) {
    const reason = (error as Error).message;
    throw new PeersterError(
      'UNREADABLE_FILE',
      `cannot load signing key ${path}: ${reason}; restore the key that was created by "peerster keys" or at the node's first start`,
    );
  }
}

function checkKind(key: KeyObject): KeyObject {
  if (key.asymmetricKeyType === 'ed25519') return key;
  throw new Error(`key type must be ed25519, got ${key.asymmetricKeyType}`);
}

/** The public keys of nodes by their names. */
type KeyList = ReadonlyMap<string, Uint8Array>;

/** ms after which the file of a list is looked at again. */
const CHECK_INTERVAL = 1_000;

/**
 * The list in a file. A name that it does not have is looked for there again where the file has changed, so that a node can join those that run. Packets
 * with made-up names cost no more than a look at the date of the file, once a second.
 */
export class KeyListFile extends Map<string, Uint8Array> {
  private checkedAt = performance.now();
  private version = '';

  /** Throws UNREADABLE_FILE or INVALID_REQUEST. */
  constructor(private readonly path: string) {
    super(readKeyList(path));
  }

  override get(name: string): Uint8Array | undefined {
    if (!this.has(name) && performance.now() - this.checkedAt > CHECK_INTERVAL) this.refresh();
    return super.get(name);
  }

  private refresh(): void {
    this.checkedAt = performance.now();
    try {
      const version = fileVersion(this.path);
      if (version === this.version) return;
      const text = readFileSync(this.path, 'utf8');
      this.version = version;
      for (const [name, key] of parseKeyList(text, this.path)) if (!this.has(name)) this.set(name, key);
    } catch {
      // Somebody is writing it, and changes it once more. Until then the name is refused, with a warning.
    }
  }
}

/** Reads a list of keys. Throws UNREADABLE_FILE or INVALID_REQUEST. */
export function readKeyList(path: string): KeyList {
  let text: string;
  try {
    text = readFileSync(path, 'utf8');
  } catch (error) {
    throw new PeersterError('UNREADABLE_FILE', `cannot read trusted keys file ${path}: ${(error as Error).message}`);
  }
  return parseKeyList(text, path);
}

/** A line for each node: its key in 64 hex digits, a blank, and its name. Empty lines and those that begin with # say nothing. */
export function parseKeyList(text: string, path: string): KeyList {
  const keys = new Map<string, Uint8Array>();
  for (const [index, untrimmed] of text.split('\n').entries()) {
    const line = untrimmed.trim(); // of a byte order mark, too
    if (line === '' || line.startsWith('#')) continue;
    const [, digits = '', name = ''] = /^(\S+)\s+(.*)$/.exec(line) ?? [];
    const key = fromHex(digits);
    const where = `${path}, line ${index + 1}`;
    if (key === undefined || name === '')
      throw invalidRequest(`${where}: expected a public key (64 hex digits), a space and a node name`);
    if (keys.has(name))
      throw invalidRequest(`${where}: duplicate key for "${name}"; each node must have exactly one key`);
    keys.set(validateName(name), key);
  }
  return keys;
}

/** A line of such a list. */
export function formatKey(name: string, key: Uint8Array): string {
  return `${toHex(key)} ${name}`;
}
