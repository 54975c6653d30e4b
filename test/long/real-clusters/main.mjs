// Implements `make verify CHECK=real-clusters`: checks membership, encryption and congestion control with real processes
// and the default settings. The limits are in real time, so run this check on an otherwise idle machine.
//
//   node test/long/real-clusters/main.mjs [--runs=1] [SCENARIO]...
import { parseArgs } from 'node:util';
import { requireKnownNames, requirePositiveInteger } from '../../../scripts/lib/arguments.mjs';
import { requireTools, runScenario } from './run-scenario.mjs';

const ALL_DELIVERED = { 'every message is delivered': ({ deliveries, expected }) => deliveries === expected };
const NO_FALSE_FAILURE = { 'no running member is reported as failed': ({ falseFailures }) => falseFailures === 0 };
const USES_THE_LINK = {
  'the transfer takes at most 1.5 times the ideal time': ({ seconds, idealSeconds }) => seconds <= 1.5 * idealSeconds,
  'at most 1.3 times the necessary bytes are sent': ({ byteRatio }) => byteRatio <= 1.3,
};

/** The requirements of each scenario. */
const REQUIREMENTS = {
  failure: {
    ...ALL_DELIVERED,
    ...NO_FALSE_FAILURE,
    'every member reports the killed seed node within 5 s': ({ detectionSeconds }) =>
      (detectionSeconds ?? Infinity) <= 5,
    'every member reports a graceful leave within 1 s': ({ leaveSeconds }) => (leaveSeconds ?? Infinity) <= 1,
  },
  rotation: { ...ALL_DELIVERED, ...NO_FALSE_FAILURE },
  burst: USES_THE_LINK,
  joiner: USES_THE_LINK,
  jitter: {
    // A slow baseline would make the next requirement meaningless.
    'the transfer with a constant delay takes at most 15 s': ({ constantDelaySeconds }) =>
      (constantDelaySeconds ?? Infinity) <= 15,
    'the transfer with jitter takes at most 3 times as long': ({ seconds, constantDelaySeconds }) =>
      (seconds ?? Infinity) <= 3 * (constantDelaySeconds ?? 0),
    'at most 1.5 times the payload bytes are sent with jitter': ({ byteRatio }) => byteRatio <= 1.5,
  },
  idle: { 'an idle member sends at most 800 bytes per second': ({ bytesPerSecond }) => bytesPerSecond <= 800 },
  chain: { ...NO_FALSE_FAILURE, 'every member lists all the others': ({ unknownMembers }) => unknownMembers === 0 },
};

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { runs: { type: 'string', default: '1' } },
});
const runs = Number(requirePositiveInteger('--runs', values.runs));
requireKnownNames('SCENARIO', positionals, Object.keys(REQUIREMENTS));
requireTools();

for (const scenario of positionals.length > 0 ? positionals : Object.keys(REQUIREMENTS)) {
  for (let run = 1; run <= runs; run++) {
    console.log(`${scenario}, run ${run} of ${runs}`);
    const figures = await runScenario(scenario, { program: 'peerster', flags: [] });
    for (const [name, value] of Object.entries(figures))
      console.log(`  ${name}: ${value === null ? 'timed out' : Number(value.toFixed(2))}`);
    for (const [requirement, isMet] of Object.entries(REQUIREMENTS[scenario])) {
      console.log(`  ${isMet(figures) ? 'PASS' : 'FAIL'} ${requirement}`);
      if (!isMet(figures)) process.exitCode = 1;
    }
  }
}
