// Preloads the modules that commands import on demand. On a busy machine, compiling them during a test could exceed the
// test's timeout.
import '../../src/cli/debug/call.js';
import '../../src/cli/coursework/client.js';
import '../../src/cli/coursework/conform.js';
import '../../src/cli/debug/decode.js';
import '../../src/cli/network/run/run-file.js';
import '../../src/cli/node-client/files.js';
import '../../src/cli/node-client/members.js';
import '../../src/cli/node-client/messages.js';
import '../../src/cli/node-client/status.js';
import '../../src/cli/network/up.js';
import '../../src/cli/network/client/commands.js';
import '../../src/cli/network/command.js';
import '../../src/cli/node/command.js';
