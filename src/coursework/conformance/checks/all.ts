// The catalog of conformance checks. Every requirement in docs/reference/protocol.md is covered by a scripted check, is
// checked passively in all traffic and output, or is listed here with the reason why it cannot be checked.

import { type Check } from '../harness/harness.js';
import { EXTENSION_REQUIREMENTS, OUTPUT_LINE_REQUIREMENTS, WIRE_REQUIREMENTS } from '../passive.js';
import { GUIDE_CHAPTERS, PROTOCOL_SECTIONS, type Requirement } from '../requirement.js';
import { FILE_CHECKS } from './files.js';
import { GOSSIP_CHECKS } from './gossip.js';
import { DISSEMINATION_CHECKS } from './mongering.js';
import { OUTPUT_CHECKS } from './output.js';
import { RELAYING_CHECKS } from './relaying.js';
import { HOP_LIMIT_CHECK, ROUTING_CHECKS } from './routing.js';
import { SEARCH_CHECKS } from './search.js';
import { WIRE_CHECKS } from './wire.js';

/** All conformance checks. The slowest checks come first, so that a parallel run does not end with one long check. */
export const CONFORMANCE_CHECKS: readonly Check[] = [
  ...DISSEMINATION_CHECKS,
  ...ROUTING_CHECKS,
  ...FILE_CHECKS,
  ...SEARCH_CHECKS,
  ...RELAYING_CHECKS,
  ...GOSSIP_CHECKS,
  ...OUTPUT_CHECKS,
  ...WIRE_CHECKS,
];

/** Descriptions of the requirements that are checked passively, in every datagram and output line of the node. */
export const PASSIVELY_CHECKED_REQUIREMENTS: Readonly<Record<Requirement, string>> = {
  ...WIRE_REQUIREMENTS,
  ...OUTPUT_LINE_REQUIREMENTS,
  ...EXTENSION_REQUIREMENTS,
};

/**
 * The check to run if the selected checks give no evidence for a selected passive requirement. It makes the node
 * produce traffic and output to inspect.
 */
export const FALLBACK_CONFORMANCE_CHECK: Check = HOP_LIMIT_CHECK;

/**
 * Requirements whose violations are visible only if the node meets another requirement, mapped to that prerequisite.
 * For example, a node reveals a missed acknowledgment (G6) only by forwarding the rumor after the timeout (G7). The
 * prerequisite is always checked too, and the requirement passes only if the prerequisite passes.
 */
export const PREREQUISITES: Readonly<Partial<Record<Requirement, Requirement>>> = { G6: 'G7', G13: 'G7', B3: 'G3' };

/**
 * Requirements that no check covers. Each key is a reason, and each value is a space-separated list of requirements.
 */
const UNCHECKED_BY_REASON: Readonly<Record<string, string>> = {
  'this behavior is visible only to a client that runs a search': 'W10',
  "the course's Go codec does not meet this requirement, so nodes are not penalized for it": 'W11',
  'the requirement is optional (SHOULD or MAY)':
    'W13 W16 X2 X4 X5 X15 X16 X17 X20 P4 P7 G15 L1 L2 L3 L4 L5 L6 L7 L8 L9 A4 I7 I8 R10 R11 F11',
  'the requirement only explains how generated code satisfies W6': 'W18',
  'the requirement is a definition or a statement of fact': 'D1 X8 X10 X19 P8 R6 R12 M5 F14 Q11',
  'the requirement applies only to reference nodes and to nodes that support them': 'D2 D3 D4 D5 D6 D7 R7',
  'the requirement is specific to this implementation; W5 and W6 cover the encoding': 'X1',
  'the requirement is specific to this implementation':
    'X6 X7 X9 X11 X12 X13 X14 X18 X21 X22 X23 X24 X25 X26 X27 X28 X29 X30 X31 U1 U2 U3 U4 U5 U6 U7 R13 R14 R15 R16 R17 R18 R19 R20 R21 R22 M9 M10 M11 M12 M13 M14 P9 F12 F13 F16 F17 F18 Q12 Q14 Q15 Q16 Q18 Q19',
  'the requirement does not apply in the course mode':
    'N1 N2 N3 N4 N5 N6 N7 N8 N9 N10 N11 T1 T2 T3 T4 T5 T6 T7 T8 T9 T10 T11 T12 T13 T14 T15 T16 T17 T18 T19 P10 P11 P12 P13 R23 R24 R25 R26 R27 Q20',
  'the requirement applies only to links between members': 'J1 J2 J3 J4 J5 J6 J7 J8 J9 J10 J11 J12 J13 J14 J15 J16',
  'the requirement applies only to nodes with a cluster key': 'Z1 Z2 Z3 Z4 Z5 Z6 Z7 Z8 Z9 Z10 Z11 Z12 Z13 Z14',
  'the requirement applies only to nodes that keep a member table': 'V1 V2 V3 V4 V5 V6 V7 V8 V9 V10 V11 V12 V13 V14',
  'the requirement applies only to nodes that support streams': 'L10 L11 L12 L13 L14 L15',
  'the requirement applies only to nodes with the history capability': 'H1 H2 H3 H4 H5 H6 H7 H8 H9 H10',
  'testing the requirement would take too much time or memory': 'P5 G17 R5 B2',
  'the requirement cannot be checked because L4 allows retransmissions': 'G8',
  'covered by G1, which checks that rumors carry the configured node name': 'I1',
  'the requirement concerns client calls, not traffic between nodes': 'I3',
  'the course provides no way to remove a peer': 'R8',
  'covered by I5 and S4': 'R9',
  "the requirement concerns the node's internal state": 'M7 F7 F8 Q8 Q9 Q10 Q17 C6',
  'the user chooses the name under which a download is saved': 'F9 B5',
  'the command template determines how the node is started': 'C1 C3',
  'the checker cannot predict which output lines would violate the requirement': 'O2',
  "the requirement concerns the node's internal drop counters; other requirements cover which packets must be dropped":
    'E1 E2 E3 E4 E5 E6 E7 E8 E9 E10 E11 E12 E13 E14 E15 E16 E17 E18 E19 E20 E21 E22 E23 E24 E25 E26 E27 E28 E29 E30 E31 E32 E33',
};

/** Maps each requirement that no check covers to the reason why the requirement is not checked. */
export const UNCHECKED_REQUIREMENTS: Readonly<Record<Requirement, string>> = Object.fromEntries(
  Object.entries(UNCHECKED_BY_REASON).flatMap(([reason, requirements]) =>
    requirements.split(' ').map((requirement) => [requirement, reason]),
  ),
);

/** All requirements in docs/reference/protocol.md, in document order. */
export const REQUIREMENTS: readonly Requirement[] = [
  ...new Set([
    ...CONFORMANCE_CHECKS.flatMap(({ requirements }) => Object.keys(requirements)),
    ...Object.keys(PASSIVELY_CHECKED_REQUIREMENTS),
    ...Object.keys(UNCHECKED_REQUIREMENTS),
  ]),
].sort((one, other) => getSortKey(one) - getSortKey(other)) as Requirement[];

function getSortKey(requirement: string): number {
  return Object.keys(PROTOCOL_SECTIONS).indexOf(requirement.charAt(0)) * 100 + Number(requirement.slice(1));
}

/**
 * Expands a selector to a list of requirements.
 *
 * @param name A requirement (`G5`), a section letter (`G`) or a chapter of docs/guides/write-a-node (`rumors`).
 * @returns The matching requirements, or an empty array if the name is unknown.
 */
export function selectRequirements(name: string): readonly Requirement[] {
  const chapter = GUIDE_CHAPTERS.find((each) => each.name === name);
  if (chapter !== undefined) return chapter.requirements;
  return REQUIREMENTS.filter((requirement) =>
    name.length === 1 ? requirement.startsWith(name) : requirement === name,
  );
}

/**
 * Returns a description of what is tested for a requirement, either by `checks` or by the passive checks. Returns an
 * empty string if no check covers the requirement.
 */
export function describeRequirement(requirement: Requirement, checks = CONFORMANCE_CHECKS): string {
  return [...checks.map(({ requirements }) => requirements[requirement]), PASSIVELY_CHECKED_REQUIREMENTS[requirement]]
    .filter((description) => description !== undefined)
    .join(' ');
}
