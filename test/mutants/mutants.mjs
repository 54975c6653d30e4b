// The mutants that the tests must catch, in one file per module. Each mutant replaces one piece of text in one file.
import { API } from './api.mjs';
import { CLI } from './cli.mjs';
import { CLIENTS } from './clients.mjs';
import { CORE } from './core.mjs';
import { COURSEWORK } from './coursework.mjs';
import { ENGINES } from './engines.mjs';
import { NODE } from './node.mjs';
import { SCENARIO } from './scenario.mjs';
import { TESTBED } from './testbed.mjs';
import { WEB } from './web.mjs';
import { WIRE } from './wire.mjs';

/**
 * @typedef {object} Mutant
 * @property {string} name
 * @property {string} file Path relative to the repository root.
 * @property {string} find Source text that occurs exactly once in the file.
 * @property {string} replace
 */

/** @typedef {[name: string, file: string, find: string, replace: string]} MutantEntry */

/**
 * The directory that each module's paths are relative to, and the module's mutants.
 *
 * @type {Record<string, [directory: string, mutants: MutantEntry[]]>}
 */
const MODULES = {
  core: ['src/core/', CORE],
  wire: ['src/wire/', WIRE],
  node: ['src/node/', NODE],
  api: ['src/api/', API],
  scenario: ['src/testbed/scenario/', SCENARIO],
  engines: ['src/testbed/engines/', ENGINES],
  testbed: ['src/testbed/', TESTBED],
  coursework: ['src/coursework/', COURSEWORK],
  web: ['src/web/', WEB],
  cli: ['src/cli/', CLI],
  clients: ['clients/', CLIENTS],
};

/** @type {readonly (Mutant & { module: string })[]} */
export const MUTANTS = Object.entries(MODULES).flatMap(([module, [directory, mutants]]) =>
  mutants.map(([name, file, find, replace]) => ({ module, name, file: directory + file, find, replace })),
);
