import { DEFAULT_PROGRAM, type ExternalProgram } from '../../src/testbed/scenario/programs/external-program.js';
import { PROGRAM } from './build.js';

const NODE_FLAGS = '-UIPort={ui} -gossipAddr={gossip} -name={name} -peers={peers}';

/**
 * Peerster configured as an external program, which the testbed treats as a black box. Anti-entropy runs every 200 ms.
 */
export const PEERSTER_AS_EXTERNAL: ExternalProgram = {
  ...DEFAULT_PROGRAM,
  node: `node ${PROGRAM} node ${NODE_FLAGS} -rtimer={rtimer} -antiEntropy=0.2 -seed={seed} {simple}`,
  client: `node ${PROGRAM} client -UIPort={ui} -msg={text} -dest={dest} -file={file} -request={request} -keywords={keywords} -budget={budget}`,
};

/** Returns an external program that runs a shell script with the gossip address, name and peers as $1, $2 and $3. */
export function shellProgram(script: string, changes: Partial<ExternalProgram> = {}): ExternalProgram {
  return {
    ...PEERSTER_AS_EXTERNAL,
    client: undefined,
    node: `sh -c '${script}' sh {gossip} {name} {peers}`,
    ...changes,
  };
}
