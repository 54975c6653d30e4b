// Runs one row of the scaling benchmark at one size. The parent measures this process and its descendants during `finish`.

import { resolve } from 'node:path';
import { Random } from '../../src/core/protocol/random.js';
import { handleRequests } from '../harness/handle-requests.js';
import { PROGRAM_PATH } from '../harness/program.js';
import { ROWS } from '../scaling/rows.js';

let workload: Promise<unknown>;
let resume: () => void;

handleRequests({
  /** Runs the row until it calls `start`. */
  prepare({ name, n, seed, directory }: { name: string; n: number; seed: number; directory: string }) {
    // Killed programs cannot remove their temporary files, so those files must be in the run's directory.
    Object.assign(process.env, {
      TMPDIR: directory,
      PEERSTER_PROGRAM: resolve(PROGRAM_PATH),
      PEERSTER_DEFAULT_SEED: String(seed),
    });
    return new Promise<void>((onPrepared, reject) => {
      const start = (): Promise<void> => {
        onPrepared();
        return new Promise((onResumed) => (resume = onResumed));
      };
      workload = (ROWS[name] as (typeof ROWS)[string]).run({ n, seed, random: new Random(seed), directory, start });
      workload.then(() => reject(new Error('the row never called start()')), reject);
    });
  },

  /** Runs the rest of the row. */
  async finish() {
    resume();
    await workload;
  },
});
