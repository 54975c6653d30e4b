// The second run of failed tests that wait for real time or other programs: a busy machine fails them, too.

/** More failures than these are no accident of a busy machine. */
const MOST = 10;

/** The outcomes of a test that gets a second run. */
export async function rerunnable(test) {
  return (await test()).map((outcome) => ({ ...outcome, rerun: test }));
}

/** Runs them when everything else has ended, one kind after the other. Resolves to the outcomes with those that now passed marked `isSecond`. */
export async function rerunFailed(outcomes) {
  const failed = outcomes.filter(({ status, rerun }) => status === 'failed' && rerun !== undefined);
  if (failed.length === 0 || failed.length > MOST) return outcomes;
  console.log(`\nOnce more, by themselves:\n${failed.map(({ name }) => `  ${name}`).join('\n')}`);
  const second = [];
  for (const rerun of new Set(failed.map((one) => one.rerun)))
    second.push(...(await rerun(failed.filter((one) => one.rerun === rerun))));
  return outcomes.map((one) =>
    failed.includes(one) && hasPassed(one.name, second) ? { ...one, status: 'passed', isSecond: true } : one,
  );
}

/** Whether a test passed; of a file or a group of tests, whether all in it did. */
function hasPassed(name, outcomes) {
  const own = outcomes.filter((one) => one.name === name || one.name.startsWith(`${name} > `));
  return own.some(({ status }) => status === 'passed') && !own.some(({ status }) => status === 'failed');
}
