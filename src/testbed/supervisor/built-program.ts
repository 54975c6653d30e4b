// Helpers for starting Peerster as a child process: locating the bundled executable, and passing settings to it.
import { existsSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { PeersterError } from '../../core/protocol/errors.js';
import type { NodeMode } from '../../core/protocol/node-mode.js';
import { type Settings, settings } from '../../core/protocol/settings.js';
import { formatSetting } from '../scenario/write-values.js';

/**
 * Returns the path of the running script if it is the bundled executable. Returns undefined otherwise, for example in
 * tests.
 */
export function findRunningProgram(script: string | undefined = process.argv[1]): string | undefined {
  // Resolve links because an installed executable is a symbolic link.
  const running = script === undefined || !existsSync(script) ? '' : realpathSync(script);
  return running.endsWith('.cjs') ? running : undefined;
}

/**
 * Returns the path of the bundled executable. This is either the running script or `dist/peerster.cjs` in an enclosing
 * directory.
 *
 * @throws UNSUPPORTED if the executable has not been built.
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
    'Peerster must be built before it can run nodes as separate processes; run "npm run build"',
  );
}

/**
 * Formats settings as the value of the `--set` flag. The result includes the settings that differ from the mode's defaults,
 * and the settings that have dedicated flags.
 */
export function formatChangedSettings(requested: Settings, mode: NodeMode): string {
  const defaults = settings({}, mode);
  const names = Object.keys(requested) as (keyof Settings)[];
  const differing = names.filter(
    (name) => requested[name] !== defaults[name] || name === 'antiEntropy' || name === 'routeRumorInterval',
  );
  return differing.map((name) => formatSetting(name, requested[name])).join(',');
}
