// The programs that the graders are tested with: mechanical mutants of the Python example nodes, the verdicts on the
// mutants that survive, and correct variants of the examples as controls.
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { parse } from 'yaml';

const here = fileURLToPath(new URL('.', import.meta.url));
const EXAMPLES = `${here}../../../examples`;

/** Paths of the example files by file name. The last chapter of the guide, search.py, imports all other chapters. */
export const SOURCE_PATHS = new Map([
  ['node.py', `${EXAMPLES}/node.py`],
  ...readdirSync(`${EXAMPLES}/guide`)
    .filter((file) => file.endsWith('.py'))
    .map((file) => /** @type {const} */ ([file, `${EXAMPLES}/guide/${file}`])),
]);

/**
 * @typedef {object} Program An example node with changes.
 * @property {string} name
 * @property {Record<string, string>} files Text of the changed files, by file name.
 */

/** The earlier chapters of the guide are not mutated, because they repeat node.py and would count gossip twice. */
const MUTATED_PATHS = ['node.py', 'guide/files.py', 'guide/search.py'].map((path) => `${EXAMPLES}/${path}`);

/** @returns {Program[]} */
export function listMutants() {
  const argv = [`${here}mutate.py`, ...MUTATED_PATHS];
  /** @type {{ name: string, file: string, text: string }[]} */
  const mutants = JSON.parse(execFileSync('python3', argv, { encoding: 'utf8', maxBuffer: 2 ** 26 }));
  return mutants.map(({ name, file, text }) => ({ name, files: { [file]: text } }));
}

/**
 * @typedef {object} Survivor An entry of survivors.yaml.
 * @property {string} name
 * @property {boolean} isWrong Whether the mutant violates the protocol. If not, no grader may kill the mutant.
 * @property {string} reason
 */

/** @returns {Survivor[]} */
export function listSurvivors() {
  /** @type {Record<string, { reason: string, mutants: string[] }[]>} */
  const sections = parse(readFileSync(`${here}survivors.yaml`, 'utf8'));
  return Object.entries(sections).flatMap(([section, groups]) =>
    groups.flatMap(({ reason, mutants }) =>
      mutants.map((name) => ({ name, isWrong: section !== 'equivalent' && section !== 'legal', reason })),
    ),
  );
}

/**
 * Correct variants by name.
 *
 * @type {Record<string, [file: string, old: string, replacement: string][]>}
 */
const CONTROL_EDITS = {
  'control: node.py': [['node.py', 'run(Gossiper)', 'run(Gossiper)']],
  'control: node.py with a short timeout that acknowledges twice': [
    ['node.py', 'self.set_timer(1, ', 'self.set_timer(0.5, '],
    [
      'node.py',
      '            self.accept(rumor, sender)\n        self.send_status(sender)',
      '            self.accept(rumor, sender)\n        self.send_status(sender)\n        self.send_status(sender)',
    ],
  ],
  "control: node.py with the handout's draw from all peers": [
    ['node.py', 'self.random_peer(sender), rumor)', 'self.random_peer(), rumor)'],
  ],
  'control: node.py with a timer without jitter': [
    ['node.py', 'self.every(self.anti_entropy, lambda: self.send_status(self.random_peer()))', 'self.tick()'],
    [
      'node.py',
      '    def on_send(',
      `    def tick(self):
        if self.anti_entropy > 0:
            self.set_timer(self.anti_entropy, self.tick)
            self.send_status(self.random_peer())

    def on_send(`,
    ],
  ],
  'control: the guide': [['search.py', 'run(SearchNode)', 'run(SearchNode)']],
  'control: the guide with long timeouts and the hop limit of 2018': [
    ['coin.py', 'ACKNOWLEDGMENT_TIMEOUT = 1', 'ACKNOWLEDGMENT_TIMEOUT = 2'],
    ['routing.py', 'HOP_LIMIT = 10', 'HOP_LIMIT = 11'],
  ],
  'control: the guide without wildcards that counts the sender': [
    ['rumors.py', 'self.random_peer(sender)', 'self.random_peer()'],
    ['search.py', 'fnmatchcase(name, f"*{keyword}*")', 'keyword in name'],
    ['search.py', 'self.spread_request(request, sender)', 'self.spread_request(request)'],
  ],
  'control: the guide with reversed orders and fast retries': [
    ['status.py', 'in self.rumors.items()', 'in reversed(self.rumors.items())'],
    ['rumors.py', 'for origin in self.rumors]', 'for origin in reversed(self.rumors)]'],
    ['files.py', 'in enumerate(hashes, 1):', 'in reversed(list(enumerate(hashes, 1))):'],
    ['files.py', 'RETRY_TIME = 5', 'RETRY_TIME = 1'],
    ['search.py', 'in self.files.items() if', 'in reversed(self.files.items()) if'],
  ],
};

/**
 * @returns {Program[]}
 * @throws If an edit does not match its file.
 */
export function listControls() {
  return Object.entries(CONTROL_EDITS).map(([name, edits]) => {
    /** @type {Record<string, string>} */
    const files = {};
    for (const [file, old, replacement] of edits) {
      const text = files[file] ?? readFileSync(SOURCE_PATHS.get(file) ?? file, 'utf8');
      if (!text.includes(old)) throw new Error(`${name}: ${file} does not contain "${old}"; update CONTROL_EDITS`);
      files[file] = text.replace(old, replacement);
    }
    return { name, files };
  });
}
