import { toHex } from '../../core/hashing/hash.js';
import { sha256 } from '../../core/hashing/sha256.js';
import type { NodeEvent } from '../../core/protocol/events.js';
import { DROP } from '../scenario/links/link-rule.js';

/** SHA-256 over all packets and events of a run, content included: the same run has the same digest. */
export class Digest {
  private readonly hash = sha256.create();
  private readonly text = new TextEncoder();

  /** `delay`: ms, or DROP. */
  packet(now: number, from: number, to: number, delay: number, bytes: Uint8Array): void {
    this.write(`packet ${now} ${from} ${to} ${delay === DROP ? 'lost' : delay} ${bytes.length}\n`);
    this.hash.update(bytes);
  }

  event(now: number, at: number, event: NodeEvent): void {
    this.write(`event ${now} ${at} ${JSON.stringify(event)}\n`);
  }

  /** Anything else that belongs to the run, such as a crash. */
  note(now: number, what: string): void {
    this.write(`note ${now} ${what}\n`);
  }

  /** The digest of everything so far. */
  hex(): string {
    return toHex(this.hash.clone().digest());
  }

  private write(line: string): void {
    this.hash.update(this.text.encode(line));
  }
}
