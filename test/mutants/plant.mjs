// Plants a mutant while vitest loads the sources: nothing on disk changes.
import { fileURLToPath } from 'node:url';
import { MUTANTS } from './mutants.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));

/** The source with the fault in it. Throws unless the text to be replaced stands there exactly once. */
export function mutated(mutant, source) {
  const parts = source.split(mutant.find);
  if (parts.length !== 2)
    throw new Error(`mutant ${mutant.name}: its text stands ${parts.length - 1} times in ${mutant.file}, not once`);
  return parts.join(mutant.replace);
}

/** A plugin of vitest that plants a mutant whenever its file is loaded. Every other file comes from vitest's cache of compiled sources, as always. */
export function plantMutant(name) {
  const mutant = MUTANTS.find((one) => one.name === name);
  return {
    name: 'plant-mutant',
    enforce: 'pre',
    api: { vitest: { experimental: { ignoreFsModuleCache: true } } },
    configureVitest: ({ experimental_defineCacheKeyGenerator: defineKey }) =>
      defineKey(({ id }) => (id === root + mutant.file ? false : undefined)),
    transform: (source, id) => (id === root + mutant.file ? mutated(mutant, source) : undefined),
  };
}
