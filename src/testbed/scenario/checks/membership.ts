// Validation of the parts of a scenario that depend on membership or encryption.

import { invalidSetting, PeersterError } from '../../../core/protocol/errors.js';
import { validateTags } from '../../../core/protocol/member.js';
import { quoteInput } from '../../../text/format.js';
import { checkInputLimit } from '../../../text/input-limits.js';
import { isAboutMembership } from '../assertion.js';
import { ENABLE_MEMBERSHIP, isSelfOrganizing, NO_FIXED_LINKS_MESSAGE } from '../membership.js';
import { formatNames } from '../node-patterns.js';
import type { Scenario } from '../scenario.js';
import { changesLinks } from '../timeline/timeline-entry.js';
import { catchEntryProblems, catchProblems, type ScenarioProblem } from './problem.js';

/**
 * Reports unknown seed nodes, invalid tags, fixed links in a self-organizing cluster, and parts that need membership.
 */
export function* membershipProblems(scenario: Scenario): Generator<ScenarioProblem> {
  const { membership, overrides, assertions } = scenario;
  if (membership !== undefined || scenario.encrypted)
    for (const where of assertions.filter(({ kind }) => kind === 'conforms'))
      yield { where, message: 'traffic is not checked in a network with membership or encryption; remove "conforms"' };
  if (membership === undefined) {
    for (const where of overrides.filter(({ tags }) => tags !== undefined))
      yield { where, keys: ['tags'], message: `tags require membership; ${ENABLE_MEMBERSHIP}` };
    for (const where of assertions.filter(isAboutMembership))
      yield { where, message: `the "${where.kind}" assertion requires membership; ${ENABLE_MEMBERSHIP}` };
    return;
  }
  const { seedNodes, tags = {} } = membership;
  const invalid = catchEntryProblems(tags, tags, validateTags);
  yield* invalid;
  for (const override of invalid.length > 0 ? [] : overrides)
    yield* catchProblems(override, () => validateTags({ ...tags, ...override.tags }), 'tags');
  const excess = catchProblems(seedNodes, () => checkInputLimit('seedNodes', seedNodes.length, '"join"'));
  yield* excess;
  const names = scenario.nodes.map(({ name }) => name);
  const known = new Set(names);
  for (const seedNode of excess.length > 0 ? [] : seedNodes.filter((name) => !known.has(name)))
    yield {
      where: seedNodes,
      keys: [seedNodes.indexOf(seedNode)],
      message: `unknown seed ${quoteInput(seedNode)}; a seed must be one of the initial nodes: ${formatNames(names) || 'none'}`,
    };
  if (isSelfOrganizing(scenario)) yield* fixedLinkProblems(scenario);
}

function* fixedLinkProblems({ membership, topology, mobility, timeline }: Scenario): Generator<ScenarioProblem> {
  if (topology.length > 0 || mobility !== undefined)
    yield {
      where: membership?.seedNodes as object,
      message: `"join" cannot be combined with "${mobility === undefined ? 'topology' : 'mobility'}" because the nodes choose their own neighbors; remove one of them, or replace "join" with "membership: true" to keep the links`,
    };
  for (const where of timeline)
    if (changesLinks(where.action)) yield { where, keys: [where.action.do], message: NO_FIXED_LINKS_MESSAGE };
}

/**
 * Checks a scenario that may not come from a network file. Throws INVALID_SETTING for the first problem that
 * `membershipProblems` finds, and UNSUPPORTED if the engine cannot run the scenario.
 */
export function checkMembership(scenario: Scenario): void {
  const [problem] = membershipProblems(scenario);
  if (problem !== undefined) throw invalidSetting(problem.message);
  if (scenario.engine !== 'attached') return;
  if (isSelfOrganizing(scenario))
    throw new PeersterError(
      'UNSUPPORTED',
      'attached nodes cannot choose their own neighbors, because they inject faults only on the links of a topology; replace "join" with a topology and "membership: true", or use another engine',
    );
  if (scenario.encrypted)
    throw new PeersterError(
      'UNSUPPORTED',
      'the attached engine does not distribute cluster keys; remove "encrypted", or use another engine',
    );
}
