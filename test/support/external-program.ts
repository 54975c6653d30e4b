import { DEFAULT_PROGRAM, type ExternalProgram } from '../../src/testbed/scenario/programs/external-program.js';
import { PROGRAM } from './build.js';

const NODE_FLAGS = '-UIPort={ui} -gossipAddr={gossip} -name={name} -peers={peers}';

/** Our own node as an external one, of which nothing is known but its commands. Its periods are short. */
export const PEERSTER_AS_EXTERNAL: ExternalProgram = {
  ...DEFAULT_PROGRAM,
  node: `node ${PROGRAM} node ${NODE_FLAGS} -rtimer={rtimer} -antiEntropy=0.2 -seed={seed} {simple}`,
  client: `node ${PROGRAM} client -UIPort={ui} -msg={text} -dest={dest} -file={file} -request={request} -keywords={keywords} -budget={budget}`,
};

/** A program of one line for the shell, which sees the placeholders as its arguments. */
export function shellProgram(script: string, changes: Partial<ExternalProgram> = {}): ExternalProgram {
  return {
    ...PEERSTER_AS_EXTERNAL,
    client: undefined,
    node: `sh -c '${script}' sh {gossip} {name} {peers}`,
    ...changes,
  };
}
