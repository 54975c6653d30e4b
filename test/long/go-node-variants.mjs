import { readFileSync } from 'node:fs';

/** Returns the names of the correct variants of the Go node in test/fixtures/go-node. */
export function readGoNodeVariants() {
  const source = readFileSync(new URL('../fixtures/go-node/variants.go', import.meta.url), 'utf8');
  const list = /variants = \[\]string\{([^}]+)\}/.exec(source);
  if (list === null) throw new Error('cannot find the list of variants in test/fixtures/go-node/variants.go');
  return [...list[1].matchAll(/"(.+)"/g)].map(([, name]) => name);
}
