import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { EXTERNAL_MEMORY_FLAG } from '../../src/system/external-memory.js';

test('Node.js has the V8 flag for external memory, and does not set it by default', () => {
  const options = execFileSync(process.execPath, ['--v8-options'], { encoding: 'utf8' });
  expect(options).toContain(`default: --no-${EXTERNAL_MEMORY_FLAG}\n`);
});
