// Applies a mutant in memory while Vitest loads the source files. No file on disk is modified.
import { fileURLToPath } from 'node:url';
import { MUTANTS } from './mutants.mjs';

const root = fileURLToPath(new URL('../../..', import.meta.url));

/** @param {string} name */
export function findMutant(name) {
  const mutant = MUTANTS.find((one) => one.name === name);
  if (mutant === undefined) throw new Error(`unknown mutant "${name}": see test/long/mutants/mutants.mjs`);
  return mutant;
}

/**
 * Applies a mutant to source text. Throws unless the text to replace occurs exactly once.
 *
 * @param {import('./mutants.mjs').Mutant} mutant
 * @param {string} source
 */
export function applyMutant(mutant, source) {
  const parts = source.split(mutant.find);
  if (parts.length !== 2)
    throw new Error(`mutant ${mutant.name}: expected 1 match in ${mutant.file}, found ${parts.length - 1}`);
  return parts.join(mutant.replace);
}

/**
 * Returns a Vitest plugin that applies a mutant when its file is loaded. All other files still come from Vitest's
 * cache.
 *
 * @param {string} name
 * @returns {import('vitest/config').Plugin}
 */
export function createMutantPlugin(name) {
  const mutant = findMutant(name);
  return {
    name: 'plant-mutant',
    enforce: 'pre',
    api: { vitest: { experimental: { ignoreFsModuleCache: true } } },
    configureVitest: ({ experimental_defineCacheKeyGenerator: defineKey }) =>
      defineKey(({ id }) => (id === root + mutant.file ? false : undefined)),
    transform: (source, id) => (id === root + mutant.file ? applyMutant(mutant, source) : undefined),
  };
}
