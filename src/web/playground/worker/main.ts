import { type StrategyExports, serveJudge } from '../../strategy-editor/judge.js';
import { startEmulator } from './emulator.js';

/** Stands before this program where it is to judge a strategy: strategy-editor/play-strategy.ts. */
declare const peersterStrategy: ((exports: StrategyExports) => void) | undefined;

// The global object of a worker is its port to the page.
if (typeof peersterStrategy === 'undefined') startEmulator(globalThis);
else serveJudge(peersterStrategy);
