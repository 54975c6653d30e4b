// Checks that a release restores no cache, because any job on the default branch can write to the caches.
// cspell:ignore pypa
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { ROOT } from './sources.js';

/** A job or a step. Both can refer to other code with `uses`. */
interface Step {
  readonly uses?: string;
  readonly with?: Record<string, unknown>;
  readonly steps?: Step[];
}

/** The actions that a release may use, with the inputs that disable their caches. */
const CACHE_INPUTS: Record<string, object> = {
  './.github/actions/setup': { cache: false },
  'actions/checkout': {},
  'actions/download-artifact': {},
  'actions/setup-node': { 'package-manager-cache': false },
  'actions/upload-artifact': {},
  'pypa/gh-action-pypi-publish': {},
};

function readYaml(path: string): unknown {
  return parse(readFileSync(`${ROOT}.github/${path}`, 'utf8'));
}

function listCacheInputs(steps: Step[]): [action: string, inputs: object][] {
  return steps.flatMap(({ uses, with: inputs = {} }) => {
    const entries = Object.entries(inputs).filter(([name]) => name.endsWith('cache'));
    return uses === undefined ? [] : [[uses.replace(/@.*/, ''), Object.fromEntries(entries)]];
  });
}

test('the release workflow disables the cache of every action', () => {
  const { jobs } = readYaml('workflows/release.yml') as { jobs: Record<string, Step> };
  const actions = listCacheInputs(Object.values(jobs).flatMap((job) => job.steps ?? [job]));
  expect(actions).toEqual(actions.map(([action]) => [action, CACHE_INPUTS[action]]));
});

test('the setup action uses caches only if its cache input is true', () => {
  const { runs } = readYaml('actions/setup/action.yml') as { runs: { steps: Step[] } };
  expect(listCacheInputs(runs.steps)).toEqual([
    ['actions/setup-node', { cache: "${{ inputs.cache == 'true' && 'npm' || '' }}", 'package-manager-cache': false }],
    ['actions/setup-go', { cache: '${{ inputs.cache }}' }],
    ['actions/setup-python', {}],
  ]);
});
