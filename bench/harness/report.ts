// Writes benchmark results to bench-results/latest.json and docs/studies/benchmarks.md.

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { cpus, totalmem } from 'node:os';
import type { RowResult } from './results.js';
import { formatTable } from './table.js';

/** The results of one measurement, as stored in bench-results/latest.json. */
export interface Section {
  readonly name: string;
  readonly about: string;
  readonly repetitions: number;
  readonly results: readonly RowResult[];
}

const DOCS_PATH = 'docs/studies/benchmarks.md';
const [BEGIN, END] = ['<!-- written by make bench -->', '<!-- end -->'];

/** Returns the hardware, the Node.js version and the current time, which are recorded with the results. */
function describeMachine(): { processor: string; cores: number; gigabytes: number; node: string; at: string } {
  const [first] = cpus();
  return {
    processor: first?.model.trim() ?? 'unknown',
    cores: cpus().length,
    gigabytes: Math.round(totalmem() / 2 ** 30),
    node: process.version,
    at: new Date().toISOString(),
  };
}

/** Writes all results to bench-results/latest.json and returns that path. */
export function writeJson(sections: readonly Section[]): string {
  const path = 'bench-results/latest.json';
  mkdirSync('bench-results', { recursive: true });
  writeFileSync(path, `${JSON.stringify({ describeMachine: describeMachine(), sections }, null, 2)}\n`);
  return path;
}

/**
 * Replaces the tables of these measurements in docs/studies/benchmarks.md. The tables of other measurements are kept.
 */
export function writeDocs(sections: readonly Section[]): void {
  const text = readFileSync(DOCS_PATH, 'utf8');
  const [begin, end] = [text.indexOf(BEGIN) + BEGIN.length, text.indexOf(END)];
  if (!text.includes(BEGIN) || end < begin)
    throw new Error(`${DOCS_PATH} must contain the markers ${BEGIN} and ${END}`);
  const tables = new Map(
    text
      .slice(begin, end)
      .split(/^(?=### )/m)
      .slice(1)
      .map((table) => [nameOf(table), table.trimEnd()]),
  );
  for (const section of sections) tables.set(section.name, formatSection(section));
  writeFileSync(DOCS_PATH, `${text.slice(0, begin)}\n\n${[...tables.values()].join('\n\n')}\n\n${text.slice(end)}`);
}

const nameOf = (table: string): string => table.slice('### '.length, table.indexOf('\n'));

function formatSection(section: Section): string {
  const { processor, cores, gigabytes, node, at } = describeMachine();
  const environment = `${processor}, ${cores} cores, ${gigabytes} GB, Node ${node}, ${at.slice(0, 10)}.`;
  return `### ${section.name}\n\n${describe(section)} ${environment}\n\n${formatTable(section.results)}`;
}

export function describe({ about, repetitions }: Section): string {
  return `${about}. ${repetitions === 1 ? 'One round' : `Median and range of ${repetitions} rounds`}.`;
}
