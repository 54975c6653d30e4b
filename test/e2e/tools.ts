import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { ROOT } from '../architecture/sources.js';

const CACHE = `${ROOT}.cache`;

const GRPCURL = 'v1.9.4';

/** Builds grpcurl with Go, unless it is already cached, and returns the path of the executable. */
export function buildGrpcurl(): string {
  const GOBIN = `${CACHE}/grpcurl-${GRPCURL}`;
  const path = `${GOBIN}/grpcurl`;
  if (!existsSync(path))
    run('go', ['install', `github.com/fullstorydev/grpcurl/cmd/grpcurl@${GRPCURL}`], { GOBIN, GOFLAGS: '' });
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
