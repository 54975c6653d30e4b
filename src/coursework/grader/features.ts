// Groups requirements by the feature that their checks need. The grader uses the groups to score a requirement that the
// node's own failure hid: the requirement earns its points unless the node lacks the feature. A node therefore earns
// nothing for a missing feature, but a single mistake, such as a missing acknowledgment, is charged only once.
import type { Requirement } from '../conformance/requirement.js';

/** Maps the requirement that defines a feature to the requirements that cannot be observed without the feature. */
const FEATURES: ReadonlyMap<Requirement, readonly Requirement[]> = new Map<Requirement, readonly Requirement[]>([
  ['S2', ['S3', 'S4', 'S5']],
  ['G3', ['P6', 'G6', 'G7', 'G12', 'G13', 'O9', 'O10']],
  ['R2', ['R1', 'B7']],
  ['M1', ['R3', 'R4', 'M2', 'M3', 'M4', 'M6', 'M8']],
  ['F2', ['F6', 'F15']],
  ['F3', ['F19']],
  ['F10', ['F4', 'F5', 'Q22', 'O14', 'O15', 'B4']],
  ['Q2', ['W7', 'Q1', 'Q23']],
]);

/** Returns the requirement that defines the feature that `requirement` needs, or undefined if it needs no feature. */
export function findFeature(requirement: Requirement): Requirement | undefined {
  return [...FEATURES].find(([, dependents]) => dependents.includes(requirement))?.[0];
}
