// Requirement IDs, the errors with which a check reports a violation or an inconclusive result, and the grouping of
// requirements into protocol sections and guide chapters.
import type { Packet } from '../../core/protocol/packet.js';

/** ID of a requirement in docs/reference/protocol.md, for example `G5`. */
export type Requirement = `${string}${number}`;

/** A description of the expected behavior, optionally with an example of the expected packet. */
export type Expectation = string | readonly [words: string, packet: Packet];

/** Error that a check throws when the node violates a requirement. */
export class ViolationError extends Error {
  /** Description of the expected behavior. */
  readonly expected: string;
  /** Packet that a correct node would have sent, if the violation concerns a specific packet. */
  readonly packet: Packet | undefined;

  constructor(
    readonly requirement: Requirement,
    expected: Expectation,
    /** Description of the node's actual behavior, if the transcript does not make it obvious. */
    readonly actual?: string,
    /**
     * Length of the period in which an event was required or forbidden, in milliseconds. Infinity if the violation does
     * not depend on timing.
     */
    readonly window = Infinity,
  ) {
    const [description, packet] = typeof expected === 'string' ? [expected] : expected;
    super(`${requirement}: expected ${description}`);
    this.expected = description;
    this.packet = packet;
  }
}

/**
 * Creates the error for an event that occurred too late or too early. The runner can discard such a violation if the
 * checker itself stalled for a significant part of the time window.
 */
export function timingViolation(
  requirement: Requirement,
  expected: Expectation,
  window: number,
  actual?: string,
): ViolationError {
  return new ViolationError(requirement, expected, actual, window);
}

/**
 * Machine-readable reason why a requirement was not tested.
 *
 * - `no-check`: No check covers the requirement.
 * - `no-sockets`: The check needs sockets, but the node runs over stdio and has no client command.
 * - `no-client`: Peerster's own client cannot control the node, and no other client was specified.
 * - `no-placeholder`: The client command has no placeholder for an argument that the check needs.
 * - `blocked`: The node violated the requirement `by`, which hid the behavior.
 * - `unobserved`: The behavior did not occur for an unknown reason, or the run was interrupted.
 * - `machine-busy`: The machine was too overloaded for a reliable result.
 * - `crashed`: The node or its client exited or refused a command.
 * - `silent`: The node produced nothing to check, or did not start the requested search or download.
 */
export type SkipReason =
  | { readonly kind: 'no-check' | 'no-sockets' | 'no-client' | 'no-placeholder' }
  | { readonly kind: 'blocked'; readonly by: Requirement }
  | { readonly kind: 'unobserved' | 'machine-busy' | 'crashed' | 'silent' };

/** Returns whether the node or its client prevented the check. Such a result counts like a violation. */
export function isProgramFault(reason: SkipReason | undefined): boolean {
  return reason?.kind === 'crashed' || reason?.kind === 'silent';
}

/** Returns whether the check cannot run with the given commands and interface, regardless of the node's behavior. */
export function isUnavailable({ kind }: SkipReason): boolean {
  return kind === 'no-check' || kind === 'no-sockets' || kind === 'no-client' || kind === 'no-placeholder';
}

/**
 * Error that a check throws if it cannot determine whether the node meets a requirement. The message is shown to the
 * user.
 */
export class InconclusiveError extends Error {
  constructor(
    message: string,
    readonly reason: SkipReason = { kind: 'unobserved' },
  ) {
    super(message);
  }
}

/** Requirements that other checks depend on, each mapped to a description of the symptom if the node violates it. */
const PREREQUISITE_SYMPTOMS = {
  G2: "the node's Status does not include the rumor that it received",
  G3: 'the node did not forward any rumor',
  G5: 'the node did not acknowledge any rumor',
  G12: 'the node never stopped forwarding rumors',
} as const;

/** Returns the error for a check that cannot continue because the node violates a prerequisite. */
export function createFailedPrerequisiteError(requirement: keyof typeof PREREQUISITE_SYMPTOMS): InconclusiveError {
  return new InconclusiveError(`${PREREQUISITE_SYMPTOMS[requirement]} (${requirement})`, {
    kind: 'blocked',
    by: requirement,
  });
}

/**
 * Titles of the sections that docs/reference/protocol.md lists, in that order, keyed by the first letter of their
 * requirement IDs.
 */
export const PROTOCOL_SECTIONS: Readonly<Record<string, string>> = {
  W: 'the wire',
  D: 'dialects',
  X: 'extensions',
  N: 'clusters',
  T: 'epochs and expiry',
  J: 'links between members',
  V: 'the member table',
  U: 'datagram size',
  Z: 'encryption',
  P: 'peers',
  S: 'simple mode',
  G: 'gossip',
  L: 'sending under load',
  A: 'anti-entropy',
  I: 'names and ids',
  H: 'history',
  R: 'routing',
  M: 'private messages',
  F: 'files',
  Q: 'search',
  C: 'the command line',
  O: 'lines on standard output',
  B: 'bad input',
  E: 'why a datagram is dropped',
};

/** The sections that are in docs/reference/extensions.md. */
const EXTENSION_SECTIONS = ['X', 'N', 'T', 'J', 'V', 'U', 'Z', 'L', 'H'];

/** Returns the link to the section of the specification that defines a requirement. */
export function sectionLink(requirement: string): string {
  const letter = requirement.charAt(0);
  const page = EXTENSION_SECTIONS.includes(letter) ? 'extensions' : 'protocol';
  return `docs/reference/${page}.md#${letter.toLowerCase()}-${(PROTOCOL_SECTIONS[letter] ?? '').replaceAll(' ', '-')}`;
}

/** A chapter of docs/guides/write-a-node. */
interface Chapter {
  /** Name of the chapter. The name is also the chapter's file name and its selector for `peerster conform --only`. */
  readonly name: string;
  /** Number of the first homework assignment in the 2018 course that covers this chapter. */
  readonly homework: 1 | 2 | 3;
  /** Testable requirements that this chapter introduces. */
  readonly requirements: readonly Requirement[];
}

export const GUIDE_CHAPTERS: readonly Chapter[] = [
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
  {
    name: 'files',
    homework: 2,
    requirements: ['F1', 'F2', 'F3', 'F4', 'F5', 'F6', 'F10', 'F15', 'F19', 'O14', 'O15', 'B4'],
  },
  {
    name: 'search',
    homework: 3,
    requirements: ['W7', 'Q1', 'Q2', 'Q3', 'Q4', 'Q5', 'Q6', 'Q7', 'Q13', 'Q21', 'Q22', 'Q23', 'O16', 'O17'],
  },
];
