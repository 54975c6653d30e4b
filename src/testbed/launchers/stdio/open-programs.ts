import { StdioNodeManager, type StdioNodeSupport } from '../../engines/foreign-nodes/stdio-manager.js';
import type { EngineOptions } from '../../engines/options.js';
import { programForNode } from '../../scenario/programs/external-program.js';
import { ProgramPool } from './program-pool.js';

/**
 * Builds and starts the stdio programs of an emulated network.
 *
 * @throws PROGRAM_FAILED or INVALID_REQUEST. The processes that this call started are stopped first.
 */
export async function openPrograms(options: EngineOptions): Promise<StdioNodeSupport> {
  const { nodes, programs = [] } = options;
  let ownPool: ProgramPool | undefined;
  const starter = options.programStarter ?? (ownPool = new ProgramPool());
  const closePrograms = async (): Promise<void> => {
    // Close the pool only if it was created here. A starter that the caller provided must outlive this network.
    await ownPool?.close();
  };
  const chosen = nodes.flatMap((node) => programForNode(node, programs) ?? []);
  // Include programs that no node uses yet, because nodes that join later may need them.
  const all = new Set([...programs.map(({ program }) => program), ...chosen]);
  try {
    for (const program of all) await starter.prepare(program, chosen.filter((each) => each === program).length);
    return {
      createStdioNodes: (network, packetObservers) =>
        new StdioNodeManager(network, starter, packetObservers, options.audit?.stepObserver),
      prepareProgram: (program) => starter.prepare(program, 1),
      closePrograms,
    };
  } catch (error) {
    await closePrograms();
    throw error;
  }
}
