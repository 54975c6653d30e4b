// The drivers with which a row of rows.ts uses each of Peerster's interfaces. Rows for gRPC and TypeScript call the
// TypeScript client directly. The runner kills all processes after a run, so nothing here needs to be closed.

import { execFile, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import type { Page } from 'playwright-core';
import type * as browser from '../../scripts/lib/browser.mjs';
import type { Random } from '../../src/core/protocol/random.js';
import { firstLine, PROGRAM_PATH } from '../harness/program.js';

/** The interpreter that has the Python client and the node library installed. */
export const PYTHON = resolve('.cache/python/bin/python');

/** One run of a row. */
export interface Trial {
  /** The size of this run, in the row's unit. */
  readonly n: number;
  readonly seed: number;
  readonly random: Random;
  /** An empty directory, in which commands run. */
  readonly directory: string;
  /** Ends the setup. Everything from here to the end of the row is measured. */
  readonly start: () => Promise<void>;
}

export type Workload = (trial: Trial) => Promise<unknown>;

/** Runs `peerster` and returns the last 64 KiB of its output. Rejects unless the command succeeds. */
export async function peerster({ directory }: Trial, ...args: readonly string[]): Promise<string> {
  const child = spawn(process.execPath, [resolve(PROGRAM_PATH), ...args], { cwd: directory, stdio: 'pipe' });
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (text: string) => (output = (output + text).slice(-65_536)));
  const [status] = await once(child, 'close');
  if (status !== 0) throw new Error(`peerster ${args[0]} exited with status ${status}:\n${output.slice(-1_000)}`);
  return output;
}

/** Writes files into the run's directory, and measures one command whose arguments contain no spaces. */
export async function command(trial: Trial, line: string, files: Readonly<Record<string, string>>): Promise<void> {
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(join(trial.directory, path, '..'), { recursive: true });
    writeFileSync(join(trial.directory, path), content);
  }
  await trial.start();
  await peerster(trial, ...line.split(' '));
}

/** Calls a method of NodeService through the JSON API at `url`. */
export async function post<Response>(url: string, method: string, request: object): Promise<Response> {
  const response = await fetch(new URL(`/peerster.v1.NodeService/${method}`, url), {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(request),
  });
  if (!response.ok) throw new Error(`${method} failed: ${await response.text()}`);
  return (await response.json()) as Response;
}

/** Opens an empty page in Chromium. */
export async function openPage(): Promise<Page> {
  // The computed path keeps the module out of the bundle, because loading Playwright takes longer than many rows.
  const { launchBrowser }: typeof browser = await import(resolve('scripts/lib/browser.mjs'));
  const page = await (await launchBrowser()).newPage();
  page.setDefaultTimeout(0);
  // Without a GPU, drawing would cost more than the page's own work, and would depend on the elapsed time.
  await page.addInitScript(`for (const name of ['clear', 'drawArrays', 'drawArraysInstanced'])
    WebGL2RenderingContext.prototype[name] = () => {};`);
  return page;
}

/** Returns a workload that runs Python statements, which can use `peerster`, `n`, `seed`, `random` and `start()`. */
export function python(statements: string): Workload {
  const program = `
import random, sys, peerster
n, seed = map(int, sys.argv[1:])
random.seed(seed)
def start():
    print(flush=True)
    input()
if True:${statements}
start()`;
  return (trial) => runProgram(trial, PYTHON, '-c', program);
}

/**
 * Returns a workload that runs Go statements, which can use the imported packages, `ctx`, `n`, `seed` and `start()`.
 * `check` and `must` end the program after an error.
 */
export function go(statements: string): Workload {
  const program = `package main
import ("context"; "fmt"; "io"; "math/rand"; "os"; "slices"; "strconv"; "time"
  peerster "github.com/peerster/peerster/clients/go"
  pb "github.com/peerster/peerster/clients/go/peersterv1")
var _ = []any{io.Discard, rand.Int, slices.Max[[]int], time.Second, pb.NodeMessage{}}
var ctx, n, seed = context.Background(), must(strconv.Atoi(os.Args[1])), must(strconv.Atoi(os.Args[2]))
func check(err error) { if err != nil { panic(err) } }
func must[T any](value T, err error) T { check(err); return value }
func start() { fmt.Println(); must(os.Stdin.Read([]byte{0})) }
func main() {${statements}
start() }`;
  return async (trial) => {
    // The path depends on the source, so that Go links each program only once.
    const path = resolve('.cache/scaling-go', createHash('sha256').update(program).digest('hex'));
    mkdirSync(join(path, '..'), { recursive: true });
    writeFileSync(`${path}.go`, program);
    await promisify(execFile)('go', ['build', '-C', 'clients/go', '-o', path, `${path}.go`]);
    await runProgram(trial, path);
  };
}

/** Runs a program that prints a line before and after the measured work, and each time waits for a line of input. */
async function runProgram({ n, seed, directory, start }: Trial, path: string, ...args: string[]): Promise<void> {
  const child = spawn(path, [...args, String(n), String(seed)], { cwd: directory, stdio: ['pipe', 'pipe', 'inherit'] });
  await firstLine(child, child.stdout);
  await start();
  child.stdin.write('\n');
  await firstLine(child, child.stdout);
}
