// The environment variables that configure the test fixtures. Empty variables are ignored.

import { randomInt } from 'node:crypto';
import { invalidRequestError } from '../errors.js';
import { type EngineName, parseEngine } from '../network-options.js';

const RANDOM_SEED = randomInt(2 ** 31);
const warnings = new Set<string>();

/** The validated values of the variables. */
export interface TestSettings {
  readonly engine: EngineName | undefined;
  /** Seed of every repetition, which also overrides the seed in a network file. */
  readonly fixedSeed: number | undefined;
  /** Seed of the first repetition if no seed is fixed. */
  readonly baseSeed: number;
  readonly runs: number;
  /** Digests of the networks in the run that a test replays, or an empty array. */
  readonly digests: readonly string[];
}

/** Reads the current settings. Throws `INVALID_REQUEST` if a variable has an invalid value. */
export function readTestSettings(): TestSettings {
  const engine = process.env['PEERSTER_TEST_ENGINE'];
  return {
    engine: engine ? parseEngine(engine, 'PEERSTER_TEST_ENGINE value') : undefined,
    fixedSeed: readInteger('PEERSTER_TEST_SEED', 0),
    baseSeed: readInteger('PEERSTER_DEFAULT_SEED', 0) ?? RANDOM_SEED,
    runs: readInteger('PEERSTER_TEST_RUNS', 1) ?? 1,
    digests: readDigests(),
  };
}

/** Prints a warning about a setting that has no effect, at most once per test process. */
export function warnOnce(message: string): void {
  if (!warnings.has(message)) console.warn(`peerster: ${message}`);
  warnings.add(message);
}

function readDigests(): readonly string[] {
  const text = process.env['PEERSTER_TEST_DIGEST'];
  if (!text) return [];
  if (/^[\da-f,]+$/.test(text)) return text.split(',');
  throw invalidRequestError(
    `invalid PEERSTER_TEST_DIGEST value "${text}": must be copied from the command of a failed test`,
  );
}

function readInteger(name: string, min: number): number | undefined {
  const text = process.env[name];
  if (!text) return undefined;
  const value = Number(text);
  if (/^\d+$/.test(text) && Number.isSafeInteger(value) && value >= min) return value;
  throw invalidRequestError(
    `invalid ${name} value "${text}": must be an integer between ${min} and ${Number.MAX_SAFE_INTEGER}`,
  );
}
