import { type RuleExports, serveJudge } from '../../rule-editor/judge.js';
import { startEmulator } from './emulator.js';

/** Stands before this program where it is to judge a rule: rule-editor/play-rule.ts. */
declare const peersterRule: ((exports: RuleExports) => void) | undefined;

// The global object of a worker is its port to the page.
if (typeof peersterRule === 'undefined') startEmulator(globalThis);
else serveJudge(peersterRule);
