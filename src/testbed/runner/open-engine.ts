// Creates an engine of a given kind: emulated, local, processes or attached. The code of each engine is loaded on
// demand.
import { PeersterError } from '../../core/protocol/errors.js';
import type { Engine } from '../engines/engine.js';
import type { StdioNodeSupport } from '../engines/foreign-nodes/stdio-manager.js';
import { checkClusterNode, type EngineOptions } from '../engines/options.js';
import { runInTimeSlices } from '../engines/time-slicing.js';
import { findDiskFault } from '../scenario/disk-behavior.js';
import { checkEngine, checkSameProtocol } from '../scenario/programs/program-check.js';
import { hasExternalNodes } from '../scenario/scenario.js';
import type { EngineKind } from '../scenario/scenario-node.js';
import { checkNodesFitInHeap } from './check-heap.js';

type EngineFactory = (options: EngineOptions) => Engine | Promise<Engine>;

/** For each engine kind, a loader that imports the engine and returns its factory function. */
const ENGINE_LOADERS: Readonly<Record<EngineKind, () => Promise<EngineFactory>>> = {
  emulated: async () => {
    const { EmulatedEngine } = await import('../engines/emulated/emulated-engine.js');
    return async (options) => {
      checkNodesFitInHeap(options.nodes.length);
      const programs = hasExternalNodes(options) ? await openStdioNodes(options) : undefined;
      try {
        return await runInTimeSlices(EmulatedEngine.openIncrementally({ ...options, ...programs }), options.setUp);
      } catch (error) {
        await programs?.closePrograms();
        throw error;
      }
    };
  },
  local: async () => {
    const { LocalEngine } = await import('../engines/local/local-engine.js');
    return (options) => LocalEngine.open(options);
  },
  processes: async () => {
    const { ProcessEngine } = await import('../engines/processes/process-engine.js');
    const { createLauncher } = await import('../launchers/external-node-launcher.js');
    return (options) => ProcessEngine.open(options, createLauncher);
  },
  attached: async () => {
    const { AttachedEngine } = await import('../engines/attached/attached-engine.js');
    return (options) => AttachedEngine.open(options);
  },
};

/**
 * Validates the options and opens an engine. Errors from the engine are propagated.
 *
 * @throws PeersterError with the reason UNSUPPORTED if the engine does not support a requested audit, disk fault or
 *   external program, or INVALID_SETTING if the nodes use incompatible protocols.
 */
export async function openEngine(kind: EngineKind, options: EngineOptions): Promise<Engine> {
  if (options.audit !== undefined && kind !== 'emulated') {
    const advice = 'use the "emulated" engine';
    throw new PeersterError('UNSUPPORTED', `digests and invariant checks require virtual time; ${advice}`);
  }
  if (findDiskFault(options.storage) !== undefined && kind !== 'emulated')
    throw new PeersterError(
      'UNSUPPORTED',
      'disk faults require the emulated engine; set "storage: true" or use the "emulated" engine',
    );
  const { nodes, programs = [] } = options;
  for (const { program } of programs) checkEngine(program, kind);
  for (const { program } of nodes) {
    if (program === undefined) continue;
    checkEngine(program, kind);
    checkSameProtocol(program, programs);
  }
  if (options.mode.kind !== 'course') for (const node of nodes) checkClusterNode(node, options);
  const open = await ENGINE_LOADERS[kind]();
  return open(options);
}

/** Sets up stdio nodes. Their code is imported lazily because it cannot run in a browser. */
async function openStdioNodes(options: EngineOptions): Promise<StdioNodeSupport> {
  if (options.audit?.invariants === true)
    throw new PeersterError('UNSUPPORTED', 'invariants cannot be checked in external programs; remove --invariants');
  const { openPrograms } = await import('../launchers/stdio/open-programs.js');
  return openPrograms(options);
}
