// The result of one handshake: a key and a counter for sending, and a key and a replay window for receiving.

import type { DropReason } from '../../core/protocol/events.js';
import { allocateDatagram } from '../slab.js';
import { type Aead, TAG_BYTES } from './cipher-suite.js';
import { COUNTER_BYTES, readUint32, writeUint32 } from './format.js';

/** A cluster key and the key that is derived from it to authenticate hellos and their replies. */
export interface ClusterKey {
  readonly secret: Uint8Array;
  readonly helloKey: Uint8Array;
}

interface SessionParameters {
  /** The ID that the peer puts in its datagrams. */
  readonly id: number;
  readonly key: ClusterKey;
  /** Identifies the peer's process, and therefore changes when the peer restarts. */
  readonly peerProcess: string;
  /** The bytes that precede the counter in the data datagrams that this node sends. */
  readonly dataHeader: Uint8Array;
  readonly sender: Aead;
  readonly receiver: Aead;
}

/** Encrypts and decrypts the datagrams of one session. */
export class EncryptedSession {
  /** Number of datagrams that have been sealed, which is also the next counter. */
  sentCount = 0;
  /** Whether the peer has proved that it has the session. Packets are sent only in confirmed sessions. */
  isConfirmed = false;
  /** Whether the initiator was receiving nothing from the responder, whose other sessions may therefore be useless. */
  isRecovery = false;
  private readonly window = new ReplayWindow();

  /** @param heardAt Time of the last authentic datagram or of the handshake, in monotonic milliseconds. */
  constructor(
    readonly parameters: SessionParameters,
    public heardAt: number,
  ) {}

  /** Returns a datagram that consists of `header`, the next counter, the encrypted `plaintext` and the tag. */
  seal(plaintext: Uint8Array, header = this.parameters.dataHeader): Uint8Array {
    const counter = this.sentCount++;
    const headerBytes = header.length + COUNTER_BYTES;
    const datagram = allocateDatagram(headerBytes + plaintext.length + TAG_BYTES);
    datagram.set(header);
    writeUint32(datagram, header.length, counter);
    this.parameters.sender.seal(counter, plaintext, datagram, headerBytes);
    return datagram;
  }

  /** Returns the plaintext of a datagram whose header ends with the counter, or the reason for dropping it. */
  open(datagram: Uint8Array, headerBytes: number): Uint8Array | DropReason {
    const counter = readUint32(datagram, headerBytes - COUNTER_BYTES);
    if (!this.window.isFresh(counter)) return 'replayed';
    const plaintext = this.parameters.receiver.open(counter, datagram, headerBytes);
    if (plaintext === undefined) return 'forged';
    // Move the replay window only after authentication. Otherwise, one forged datagram with a high counter would make
    // the peer's real datagrams look like replays.
    this.window.add(counter);
    return plaintext;
  }
}

const WINDOW_WORDS = 64;

/** The counters that have been received, as a ring of bits (RFC 6479). It covers at least the last 2,016 counters. */
class ReplayWindow {
  private readonly words = new Int32Array(WINDOW_WORDS);
  /** The highest counter, divided by the 32 bits of a word. */
  private newestWord = 0;

  isFresh(counter: number): boolean {
    const word = counter >>> 5;
    if (word > this.newestWord) return true;
    if (word <= this.newestWord - WINDOW_WORDS) return false;
    return ((this.words[word % WINDOW_WORDS] as number) & (1 << (counter & 31))) === 0;
  }

  add(counter: number): void {
    const word = counter >>> 5;
    for (let next = Math.max(this.newestWord, word - WINDOW_WORDS) + 1; next <= word; next++)
      this.words[next % WINDOW_WORDS] = 0;
    this.newestWord = Math.max(this.newestWord, word);
    this.words[word % WINDOW_WORDS] = (this.words[word % WINDOW_WORDS] as number) | (1 << (counter & 31));
  }
}
