import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { ROOT } from '../architecture/sources.js';

const CACHE = `${ROOT}.cache`;

const GRPCURL = 'v1.9.4';
/** Go flags that compile grpcurl's dependencies faster, without optimization and debug information. */
export const GRPCURL_GOFLAGS = ['github.com', 'google.golang.org']
  .map((host) => `'-gcflags=${host}/...=-N -l -dwarf=false'`)
  .join(' ');

/** Returns the path of the grpcurl on the PATH, or undefined if there is none. */
export function findInstalledGrpcurl(): string | undefined {
  return spawnSync('sh', ['-c', 'command -v grpcurl'], { encoding: 'utf8' }).stdout.trim() || undefined;
}

/** Returns the path of grpcurl. If grpcurl is neither installed nor cached, builds it with Go. */
export function ensureGrpcurl(): string {
  const installed = findInstalledGrpcurl();
  if (installed !== undefined) return installed;
  const GOBIN = `${CACHE}/grpcurl-${GRPCURL}`;
  const path = `${GOBIN}/grpcurl`;
  if (!existsSync(path))
    run('go', ['install', `github.com/fullstorydev/grpcurl/cmd/grpcurl@${GRPCURL}`], {
      GOBIN,
      GOFLAGS: GRPCURL_GOFLAGS,
    });
  return path;
}

/**
 * Builds the Go test node in test/fixtures and returns the directory that contains the `Peerster` and `client`
 * executables.
 */
export function buildGoNode(): string {
  const directory = `${CACHE}/go-node`;
  run('go', ['build', '-C', `${ROOT}test/fixtures/go-node`, '-o', `${directory}/`, '.', './client'], { GOFLAGS: '' });
  return directory;
}

function run(program: string, args: readonly string[], env: Readonly<Record<string, string>> = {}): void {
  const done = spawnSync(program, args, { cwd: ROOT, encoding: 'utf8', env: { ...process.env, ...env } });
  if (done.status !== 0) throw new Error(`${program} ${args.join(' ')} failed: ${done.error?.message ?? done.stderr}`);
}
