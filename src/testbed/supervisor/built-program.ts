// The built program, which starts other processes of itself: where it is, and which settings it is told.
import { existsSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { PeersterError } from '../../core/protocol/errors.js';
import { type Settings, settings } from '../../core/protocol/settings.js';

/** The running program, if it is the built one: in tests it is not. */
export function findRunningProgram(script: string | undefined = process.argv[1]): string | undefined {
  const running = script === undefined || !existsSync(script) ? '' : realpathSync(script); // an installed one is a link
  return running.endsWith('.cjs') ? running : undefined;
}

/**
 * The built program: the running one, or what a source tree around the running script has built. Throws UNSUPPORTED where there is none.
 */
export function findBuiltProgram(script: string | undefined = process.argv[1]): string {
  const running = findRunningProgram(script);
  if (running !== undefined) return running;
  for (
    let directory = script === undefined || !existsSync(script) ? process.cwd() : realpathSync(script);
    ;
    directory = dirname(directory)
  ) {
    const built = join(directory, 'dist', 'peerster.cjs');
    if (existsSync(built)) return built;
    if (directory === dirname(directory)) break;
  }
  throw new PeersterError(
    'UNSUPPORTED',
    'running nodes as separate processes requires the built program; run "make build"',
  );
}

/** The value of -set for these settings: those that differ from the defaults, and those for which the program has flags of its own. */
export function formatChangedSettings(requested: Settings): string {
  const defaults = settings({});
  const names = Object.keys(requested) as (keyof Settings)[];
  const differing = names.filter(
    (name) => requested[name] !== defaults[name] || name === 'antiEntropy' || name === 'routeRumorInterval',
  );
  return differing.map((name) => `${name}=${requested[name]}`).join(',');
}
