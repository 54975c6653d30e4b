/**
 * `peerster/testing`: starts nodes and networks as child processes, for tests and graders. The child processes exit
 * when this process exits, even if this process is killed.
 *
 * @packageDocumentation
 */

export { describeFailure } from './describe-failure.js';
export { checkDelivery, type GradeFunction, grade, sendFromAll } from './grade.js';
export { Program } from './program.js';
export { type Started, type StartNetworkOptions, type StartNodeOptions, startNetwork, startNode } from './start.js';
