// Entry point of the playground's worker, which either hosts the emulator or evaluates a custom strategy.

import { type StrategyExports, serveEvaluation } from '../../strategy-editor/evaluate.js';
import { startEmulator } from './emulator.js';

/** The user's strategy module. Defined only if strategy-editor/sandbox.ts has prepended it to this bundle. */
declare const peersterStrategy: (() => StrategyExports) | undefined;

// The worker's global scope serves as its message port to the main thread.
if (typeof peersterStrategy === 'undefined') startEmulator(globalThis);
else serveEvaluation(peersterStrategy);
