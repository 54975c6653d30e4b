// Observable Plot and linkedom are large, so only the code that writes a page with charts may load them.
import { fileURLToPath } from 'node:url';
import { build, type Metafile } from 'esbuild';
import { expect, test } from 'vitest';

const CHART_PACKAGES = ['@observablehq/plot', 'linkedom'];
const CLI = 'src/cli/main.ts';
const BROWSER_ENTRIES = ['src/web/main.tsx', 'src/web/playground/main.tsx', 'src/web/playground/worker/main.ts'];

const { metafile } = await build({
  absWorkingDir: fileURLToPath(new URL('../../..', import.meta.url)),
  entryPoints: [CLI, ...BROWSER_ENTRIES],
  bundle: true,
  platform: 'node',
  format: 'esm',
  packages: 'external',
  outdir: 'unused',
  write: false,
  metafile: true,
});

type Import = Metafile['inputs'][string]['imports'][number];

const isDynamic = ({ kind }: Import): boolean => kind === 'dynamic-import';

/** Reports whether a chart package is reachable from `file` through the imports that `follow` accepts. */
function reachesCharts(file: string, follow: (edge: Import) => boolean): boolean {
  const reached = new Set([file]);
  for (const path of reached)
    for (const edge of metafile.inputs[path]?.imports.filter(follow) ?? []) reached.add(edge.path);
  return CHART_PACKAGES.some((name) => reached.has(name));
}

test('the CLI loads the Observable Plot library only when it writes a page with charts', () => {
  const dynamicImports = Object.values(metafile.inputs).flatMap(({ imports }) => imports.filter(isDynamic));
  const entries = new Set([CLI, ...dynamicImports.map(({ path }) => path)]);
  expect([...entries].filter((file) => reachesCharts(file, (edge) => !isDynamic(edge))).sort()).toEqual([
    'src/coursework/grader/grade-reports.ts',
    'src/testbed/report/html/comparison-page.ts',
    'src/testbed/report/html/sections.ts',
    'src/testbed/report/sweep/page.ts',
  ]);
});

test.each(BROWSER_ENTRIES)('%s never imports the Observable Plot library', (entry) => {
  expect(metafile.inputs).toHaveProperty([entry]);
  expect(reachesCharts(entry, () => true)).toBe(false);
});
