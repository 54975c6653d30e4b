// Skips tests whose prerequisites are missing and records why, so that `make test` can print one line per reason.
import { spawnSync } from 'node:child_process';
import { checkTool, describeMissingTool, type Tool } from '../../scripts/lib/tools.mjs';
import { listInterfaces } from '../../src/system/interfaces.js';
import { sandboxUnavailableReason } from '../../src/testbed/supervisor/isolated-run.js';
import { findInstalledGrpcurl } from '../e2e/tools.js';

declare module 'vitest' {
  interface TaskMeta {
    /** The missing prerequisite and how to install it. Read by scripts/check/summary.mjs. */
    skipReason?: string;
  }
}

type Prerequisite = Tool | 'linux' | 'ipv6' | 'sandbox' | 'grpcurl';

const skipReasonCache = new Map<Prerequisite, string | undefined>();

/**
 * Returns options for `test` or `describe` that skip the tests unless all prerequisites are available. The options of a
 * test replace the options of its suite, so a nested call must repeat the prerequisites of the suite.
 *
 * @example test('builds a Go node in the sandbox', requires('go', 'sandbox'), () => {});
 */
export function requires(...prerequisites: readonly Prerequisite[]) {
  const skipReasons = [...new Set(prerequisites.flatMap((prerequisite) => findSkipReason(prerequisite) ?? []))];
  return skipReasons.length === 0 ? {} : { skip: true, meta: { skipReason: skipReasons.join('; ') } };
}

/** Returns whether a prerequisite is available. Use this in tests that have a fallback and should not be skipped. */
export function isAvailable(prerequisite: Prerequisite): boolean {
  return findSkipReason(prerequisite) === undefined;
}

function findSkipReason(prerequisite: Prerequisite): string | undefined {
  if (!skipReasonCache.has(prerequisite)) skipReasonCache.set(prerequisite, checkPrerequisite(prerequisite));
  return skipReasonCache.get(prerequisite);
}

function checkPrerequisite(prerequisite: Prerequisite): string | undefined {
  if (prerequisite === 'linux') return process.platform === 'linux' ? undefined : 'Linux is required.';
  if (prerequisite === 'ipv6') {
    const addresses = Object.values(listInterfaces()).flat();
    return addresses.some((entry) => entry?.address === '::1') ? undefined : 'The IPv6 loopback address is required.';
  }
  if (prerequisite === 'grpcurl') return findInstalledGrpcurl() === undefined ? findSkipReason('go') : undefined;
  if (prerequisite !== 'sandbox') return checkTool(prerequisite);
  if (!isAvailable('linux')) return findSkipReason('linux');
  const isInstalled = spawnSync('bwrap', ['--version']).status === 0;
  return isInstalled ? sandboxUnavailableReason() : describeMissingTool('bubblewrap', 'bubblewrap');
}
