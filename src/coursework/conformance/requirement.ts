// A requirement of docs/protocol.md, how a check says that it is broken or cannot be judged, and in which section and chapter it stands.
import type { Packet } from '../../core/protocol/packet.js';

/** A requirement of docs/protocol.md by its number, as `G5`. */
export type Requirement = `${string}${number}`;

/** The behavior that a requirement demands: in words, with the expected packet if there is one. */
export type Expectation = string | readonly [words: string, packet: Packet];

/** A violation of a requirement. */
export class ViolationError extends Error {
  /** In words. */
  readonly expected: string;
  /** As a course node writes it. */
  readonly packet: Packet | undefined;

  constructor(
    readonly requirement: Requirement,
    expected: Expectation,
    /** What this node did, where datagrams and lines do not show it. */
    readonly seen?: string,
    /** Ms in which something should have come, or in which it should not. */
    readonly window = Infinity,
  ) {
    const [words, packet] = typeof expected === 'string' ? [expected] : expected;
    super(`${requirement}: expected ${words}`);
    this.expected = words;
    this.packet = packet;
  }
}

/** A violation by something that came too late or too early. On a busy machine it does not count. */
export function timingViolation(
  requirement: Requirement,
  expected: Expectation,
  window: number,
  seen?: string,
): ViolationError {
  return new ViolationError(requirement, expected, seen, window);
}

/** Why a requirement was not judged, where grading depends on it. */
export type UnjudgedReason =
  | { readonly kind: 'blocked-by'; readonly requirement: Requirement }
  | { readonly kind: 'machine-busy' | 'no-placeholder' };

/** A check that cannot decide whether a requirement is kept; the message has the reason for people. */
export class InconclusiveError extends Error {
  constructor(
    message: string,
    readonly reason?: UnjudgedReason,
  ) {
    super(message);
  }
}

/** Basic requirements, and what is seen of a node that breaks one: nobody can talk with it about others. */
const BASIC_FLAWS = {
  G2: "the node's Status does not include the rumor that it received",
  G3: 'the node did not forward any rumor',
  G5: 'the node did not acknowledge any rumor',
  G12: 'the node never stopped forwarding rumors',
} as const;

export function hiddenBy(requirement: keyof typeof BASIC_FLAWS): InconclusiveError {
  return new InconclusiveError(`${BASIC_FLAWS[requirement]} (${requirement})`, { kind: 'blocked-by', requirement });
}

/** The sections of docs/protocol.md, in its order, by the letter of their requirements. */
export const SECTIONS: Readonly<Record<string, string>> = {
  W: 'the wire',
  D: 'dialects',
  X: 'extensions',
  P: 'peers',
  S: 'simple mode',
  G: 'gossip',
  L: 'sending under load',
  A: 'anti-entropy',
  I: 'names and ids',
  K: 'signed rumors',
  R: 'routing',
  M: 'private messages',
  F: 'files',
  Q: 'search',
  C: 'the command line',
  O: 'lines on standard output',
  B: 'bad input',
  E: 'why a datagram is dropped',
};

/** The link to the section of a requirement. */
export function sectionLink(requirement: string): string {
  const letter = requirement.charAt(0);
  return `docs/protocol.md#${letter.toLowerCase()}-${(SECTIONS[letter] ?? '').replaceAll(' ', '-')}`;
}

/** A chapter of docs/guide. */
interface Chapter {
  /** Also the name of its page, and what `peerster conform --only` calls it. */
  readonly name: string;
  /** The first homework of 2018 that asks for it. */
  readonly homework: 1 | 2 | 3;
  /** What a node can do after this chapter and could not before, as far as a check can see it. */
  readonly requirements: readonly Requirement[];
}

export const CHAPTERS: readonly Chapter[] = [
  { name: 'datagrams', homework: 1, requirements: ['W1', 'W2', 'W6', 'S1', 'S2', 'S3', 'O5'] },
  {
    name: 'rumors',
    homework: 1,
    requirements: ['P1', 'P6', 'G1', 'G2', 'G3', 'G4', 'G5', 'I2', 'O3', 'O6', 'O8', 'O9', 'B1'],
  },
  { name: 'status', homework: 1, requirements: ['G9', 'G10', 'G11', 'G14', 'G16', 'O7', 'O11'] },
  { name: 'coin', homework: 1, requirements: ['G6', 'G7', 'G12', 'G13', 'O10'] },
  { name: 'anti-entropy', homework: 1, requirements: ['A1', 'A2', 'A3'] },
  {
    name: 'routing',
    homework: 2,
    requirements: ['R1', 'R2', 'R3', 'R4', 'M1', 'M2', 'M3', 'M4', 'M6', 'O4', 'O12', 'O13'],
  },
  { name: 'files', homework: 2, requirements: ['F1', 'F2', 'F3', 'F4', 'F6', 'F10', 'F15', 'O14', 'O15', 'B4'] },
  { name: 'search', homework: 3, requirements: ['W7', 'Q1', 'Q2', 'Q3', 'Q4', 'Q5', 'Q6', 'Q7', 'O16', 'O17'] },
];
