// The engines: virtual time, sockets in this process, processes, and nodes that run already. Each is loaded when it is asked for.
import { PeersterError } from '../../core/protocol/errors.js';
import type { StdioNodeSupport } from '../engines/emulated/stdio-manager.js';
import type { Engine } from '../engines/engine.js';
import type { EngineOptions } from '../engines/options.js';
import { runInSlices } from '../engines/time-slicing.js';
import { RELIABLE_DISK } from '../scenario/disk-behavior.js';
import { checkEngine, checkSameProtocol } from '../scenario/programs/program-check.js';
import { hasExternalNodes } from '../scenario/scenario.js';
import type { EngineKind } from '../scenario/scenario-node.js';
import { checkHeap } from './check-heap.js';

type Open = (options: EngineOptions) => Engine | Promise<Engine>;

/** The way to open each engine, which loads its code. */
const ENGINES: Readonly<Record<EngineKind, () => Promise<Open>>> = {
  emulated: async () => {
    const { EmulatedEngine: EmulatedEngine } = await import('../engines/emulated/emulated-engine.js');
    return async (options) => {
      checkHeap(options.nodes.length);
      const programs = hasExternalNodes(options) ? await openProgramsOf(options) : undefined;
      try {
        return await runInSlices(EmulatedEngine.openIncrementally({ ...options, ...programs }), options.setUp);
      } catch (error) {
        await programs?.closePrograms();
        throw error;
      }
    };
  },
  local: async () => {
    const { LocalEngine: LocalEngine } = await import('../engines/local/local-engine.js');
    return (options) => LocalEngine.open(options);
  },
  processes: async () => {
    const { ProcessEngine: ProcessEngine } = await import('../engines/processes/process-engine.js');
    const { createLauncher } = await import('../external/external-node-launcher.js');
    return (options) => ProcessEngine.open(options, createLauncher);
  },
  attached: async () => {
    const { AttachedEngine: AttachedEngine } = await import('../engines/attached/attached-engine.js');
    return (options) => AttachedEngine.open(options);
  },
};

/**
 * Throws UNSUPPORTED for an audit of real time or an external program that the engine cannot run, INVALID_SETTING for one that the other nodes do not
 * understand, and what the engine throws.
 */
export async function openEngine(kind: EngineKind, options: EngineOptions): Promise<Engine> {
  if (options.audit !== undefined && kind !== 'emulated') {
    const advice = 'use the "emulated" engine';
    throw new PeersterError('UNSUPPORTED', `digests and invariant checks require virtual time; ${advice}`);
  }
  if (options.storage !== undefined && options.storage !== RELIABLE_DISK && kind !== 'emulated')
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
  const open = await ENGINES[kind]();
  return open(options);
}

/** Loaded only for networks that have programs: a browser can have none. */
async function openProgramsOf(options: EngineOptions): Promise<StdioNodeSupport> {
  if (options.audit?.invariants === true)
    throw new PeersterError('UNSUPPORTED', 'invariants cannot be checked in external programs; remove --invariants');
  const { openPrograms } = await import('../external/stdio/open-programs.js');
  return openPrograms(options);
}
