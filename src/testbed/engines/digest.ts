import { toHex } from '../../core/hashing/hash.js';
import { sha256 } from '../../core/hashing/sha256.js';
import type { NodeEvent } from '../../core/protocol/events.js';
import { DROP } from '../scenario/links/link-rule.js';

/**
 * A running SHA-256 hash of all packets and events of an emulated run, including their contents. Identical runs have
 * identical digests.
 */
export class Digest {
  private readonly hash = sha256.create();
  private readonly encoder = new TextEncoder();

  /** Hashes a sent datagram. `delay` is the transit time in milliseconds, or DROP. */
  packet(now: number, from: number, to: number, delay: number, bytes: Uint8Array): void {
    this.write(`packet ${now} ${from} ${to} ${delay === DROP ? 'lost' : delay} ${bytes.length}\n`);
    this.hash.update(bytes);
  }

  event(now: number, at: number, event: NodeEvent): void {
    this.write(`event ${now} ${at} ${JSON.stringify(event, sortPrivateFields)}\n`);
  }

  /** Hashes any other occurrence in the run, for example a crash. */
  note(now: number, description: string): void {
    this.write(`note ${now} ${description}\n`);
  }

  /** Returns the digest of the run so far, in hexadecimal. */
  hex(): string {
    return toHex(this.hash.clone().digest());
  }

  private write(line: string): void {
    this.hash.update(this.encoder.encode(line));
  }
}

/**
 * A private message gets its optional fields in several steps, whereas a decoded copy has them in the order of the wire.
 * Both must have the same digest, so this replacer for `JSON.stringify` sorts the fields.
 */
function sortPrivateFields(_key: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null || !('hopLimit' in value && 'kind' in value)) return value;
  if (value.kind !== 'private') return value;
  return Object.fromEntries(Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1)));
}
