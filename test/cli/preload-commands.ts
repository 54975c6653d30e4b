// Preloads the modules that commands import on demand. On a busy machine, compiling them during a test could exceed the
// test's timeout.
import '../../src/cli/network/run/run-file.js';
import '../../src/cli/network/up/up.js';
import '../../src/cli/network/client/call-server.js';
import { LOADERS } from '../../src/cli/main.js';

for (const load of Object.values(LOADERS)) await load();
