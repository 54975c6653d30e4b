// `make verify CHECK=grader-mutants` runs the mutants. These fast tests check that its lists still match the examples,
// and that its report fails when it should.
import { describe, expect, test } from 'vitest';
import { requires } from '../../support/requires.js';
import { listControls, listMutants, listSurvivors } from '../grader-mutants/programs.mjs';
import { type Result, summarize } from '../grader-mutants/summary.mjs';

describe('the mutants of the example nodes', () => {
  test('include every entry of survivors.yaml, and each entry is listed once', requires('python'), () => {
    const names = listMutants().map(({ name }) => name);
    const listed = listSurvivors().map(({ name }) => name);
    expect(listed.filter((name) => !names.includes(name))).toEqual([]);
    expect(listed).toEqual([...new Set(listed)]);
    expect(names).toEqual([...new Set(names)]);
  });

  test('have controls whose edits match the examples', () => {
    expect(listControls).not.toThrow();
  });
});

describe('the summary of the kill rates', () => {
  const survive = (name: string): Result => ({ name, isControl: false, warnings: [] });
  const kill = (name: string): Result => ({ ...survive(name), conform: 'G5', grade: 'G5 failed' });
  const killed = (length: number) => Array.from({ length }, (_, at) => kill(`killed ${at}`));
  const list = (name: string, isWrong: boolean) => ({ name, isWrong, reason: 'A reason.' });

  test('passes at the target, and counts neither correct mutants nor warnings', () => {
    const advisory = Array.from({ length: 13 }, (_, at) => ({ ...survive(`advisory ${at}`), warnings: ['S3'] }));
    const results = [...killed(87), ...advisory, survive('legal'), { ...survive('control'), isControl: true }];
    const survivors = [...advisory.map(({ name }) => list(name, true)), list('legal', false)];
    const { lines, problems } = summarize(results, survivors, true);
    expect(problems).toEqual([]);
    expect(lines.join('\n')).toContain('peerster conform kills 87 of 100 (87.0%)');
  });

  test('fails below a target, unless only some mutants have run', () => {
    const results = [...killed(3), survive('wrong'), ...killed(1).map((each) => ({ ...each, grade: undefined }))];
    expect(summarize(results, [list('wrong', true)], true).problems).toEqual([
      'peerster conform misses its target of 87%',
      'the default grade misses its target of 70%',
    ]);
    expect(summarize(results, [list('wrong', true)], false).problems).toEqual([]);
  });

  test('fails if an unlisted mutant survives, or if a grader rejects a correct program', () => {
    const results = [survive('new'), { ...survive('legal'), grade: 'G3' }, { ...kill('control'), isControl: true }];
    expect(summarize(results, [list('legal', false)], false).problems).toEqual([
      'legal: correct, but the default grade rejects it: G3',
      'control: correct, but peerster conform rejects it: G5',
      'control: correct, but the default grade rejects it: G5 failed',
      'new: survives peerster conform; add a check, or list the mutant in survivors.yaml',
    ]);
  });
});
