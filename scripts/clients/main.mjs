// Generates code for the client libraries and runs their tests.
//
//   node scripts/clients/main.mjs generate                     generates code from proto/
//   node scripts/clients/main.mjs test [python|go|typescript]  runs the tests
//
// A client whose language is not installed is skipped. If CI is set, a skipped client counts as a failure.
import { fileURLToPath } from 'node:url';
import { firstLine, printSummary } from '../check/outcomes.mjs';
import { initDefaultSeed } from '../check/retry.mjs';
import { recordChecksum } from '../generate/checksums.mjs';
import { checkTool } from '../lib/tools.mjs';
import { generateGo, testGo } from './go.mjs';
import { generatePython, testPython } from './python.mjs';
import { testTypescript } from './typescript.mjs';

const CLIENTS = {
  python: { checkPrerequisites: () => checkTool('python'), generate: generatePython, test: testPython },
  go: { checkPrerequisites: () => checkTool('go'), generate: generateGo, test: testGo },
  // There is nothing to generate here. The TypeScript client uses src/gen, which comes from
  // scripts/generate/generate.sh.
  typescript: { checkPrerequisites: () => undefined, generate: () => {}, test: testTypescript },
};

/**
 * Runs the clients' test suites and resolves to the outcomes. The suites run concurrently because they spend most of
 * their time waiting. A client whose language is not installed is reported as one skipped test. `isThorough` enables
 * additional checks that take several minutes.
 */
export async function testClients(names = Object.keys(CLIENTS), options = { isThorough: false }) {
  return (await Promise.all(names.map((name) => testClient(name, CLIENTS[name], options)))).flat();
}

async function testClient(name, { checkPrerequisites, test }, options) {
  const skipReason = checkPrerequisites();
  if (skipReason === undefined) return test(options).catch((error) => reportCrash(name, error));
  return [{ name: `${name} client`, status: 'skipped', skipReasons: [skipReason] }];
}

function reportCrash(name, error) {
  console.log(error.stack);
  return [{ name: `${name} client`, status: 'failed', note: firstLine(error.message) }];
}

async function generateClients() {
  for (const [name, { checkPrerequisites, generate }] of Object.entries(CLIENTS)) {
    const skipReason = checkPrerequisites();
    if (skipReason !== undefined) {
      console.log(`SKIP  code generation for the ${name} client: ${skipReason}`);
      continue;
    }
    await generate();
    recordChecksum(name);
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const [command, ...names] = process.argv.slice(2);
  if (command === 'generate') await generateClients();
  else if (command === 'test' && names.every((name) => name in CLIENTS)) {
    initDefaultSeed();
    process.exitCode = printSummary(
      await testClients(names.length > 0 ? names : undefined, { isThorough: true }),
    ).status;
  } else {
    console.error('usage: node scripts/clients/main.mjs generate | test [python|go|typescript]');
    process.exitCode = 2;
  }
}
