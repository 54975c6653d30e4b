// A conformance harness that runs in virtual time, with test code in place of the node.

import { type Packet } from '../../../src/core/protocol/packet.js';
import { CONFORMANCE_CHECKS } from '../../../src/coursework/conformance/checks/all.js';
import {
  Deadlines,
  getCourseProfile,
  Harness,
  type HarnessOptions,
} from '../../../src/coursework/conformance/harness/harness.js';
import { type Requirement, ViolationError } from '../../../src/coursework/conformance/requirement.js';
import { ActionQueue } from '../../../src/testbed/engines/emulated/virtual-time.js';
import type { ClientCall } from '../../../src/testbed/scenario/programs/commands.js';
import { decode, encode, type WirePacket } from '../../../src/wire/codec.js';

/** A harness whose node is a function that receives each packet with the index of the sending peer. */
export class ScriptedHarness extends Harness {
  now = 0;
  protected readonly clientUnderTest = undefined;
  private readonly actions = new ActionQueue();

  constructor(
    private readonly onPacket: (packet: WirePacket, from: number) => void,
    directory = '',
  ) {
    const peers = [1, 2, 3].map((port) => `127.0.0.1:${port}`);
    super({ deadlines: new Deadlines(getCourseProfile(2018)) } as HarnessOptions, '127.0.0.1:9', peers, directory);
  }

  /** Sends a packet from the node to the scripted peer with index `to`. */
  emit(packet: Packet | Uint8Array, to: number): void {
    this.onDatagram(to, packet instanceof Uint8Array ? packet : encode(packet, 'course'), this.address);
  }

  after(ms: number, callback: () => void): () => void {
    return this.actions.add(this.now + ms, callback);
  }

  /** Runs the first check that covers a requirement, and returns the requirement that the node violated, if any. */
  async findViolation(requirement: Requirement): Promise<Requirement | undefined> {
    try {
      await CONFORMANCE_CHECKS.find(({ requirements }) => requirement in requirements)?.run(this);
      return undefined;
    } catch (error) {
      if (error instanceof ViolationError) return error.requirement;
      throw error;
    }
  }

  async tryClient(_call: ClientCall) {
    return { status: 0, reason: '', lines: [] };
  }

  async close(): Promise<void> {}

  protected async startNode(): Promise<void> {}

  protected send(bytes: Uint8Array, from: number): void {
    this.after(1, () => this.onPacket(decode(bytes, 'course') as WirePacket, from));
  }

  protected async waitForEvent(ms: number): Promise<void> {
    this.now = Math.min(this.now + ms, this.actions.next);
    this.actions.run(this.now);
  }
}
