// Pictures for docs/media from the charts of reports, which are written in TypeScript.
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

const root = fileURLToPath(new URL('../..', import.meta.url));

/** What these files of src export. */
export async function loadCharts(...files) {
  const outfile = `${root}.cache/charts.mjs`;
  const contents = files.map((file) => `export * from './src/testbed/report/${file}.ts';`).join('');
  await build({
    stdin: { contents, resolveDir: root },
    outfile,
    bundle: true,
    platform: 'node',
    format: 'esm',
    logLevel: 'warning',
  });
  return import(outfile);
}

/** A chart as a picture of its own with a title, for light and dark pages. `style`: the style sheet of reports. `classes`: those that it uses. */
export function toPicture(chart, title, style, classes) {
  const [, width, height] = /viewBox="0 0 (\d+) (\d+)"/.exec(chart);
  const all = Number(height) + 30;
  const open = `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${all}" viewBox="0 -30 ${width} ${all}" `;
  const ground = `<rect class="ground" x="0" y="-30" width="${width}" height="${all}" rx="8"/>`;
  const caption = `<text class="axis" x="14" y="-9" style="font-weight:600">${title}</text>`;
  return `${chart.replace(/^<svg viewBox="[^"]*" /, open).replace('>', `><style>${pictureStyle(style, classes)}</style>${ground}${caption}`)}\n`;
}

/** The style of charts with colours in place of CSS variables, which many programs that show SVG do not know. */
function pictureStyle(style, classes) {
  const schemes = [...style.matchAll(/:root\{([^}]*)\}/g)].map(([, rules]) =>
    Object.fromEntries(rules.split(';').map((rule) => rule.split(':'))),
  );
  const chosen = style.match(new RegExp(`^\\.(${classes.join('|')})\\{.*$`, 'gm'));
  const looks = `.ground{fill:var(--ground)}${chosen.flatMap((look) => forEachRule(look, style)).join('')}`;
  const [light, dark] = schemes.map((colours) => looks.replace(/var\((--\w+)\)/g, (_, name) => colours[name]));
  return `text{font:12px system-ui,sans-serif}${light}@media(prefers-color-scheme:dark){${dark}}`;
}

/** A look in the colour of a rule becomes one for each of these colours. */
function forEachRule(look, style) {
  if (!look.includes('var(--rule)')) return [look];
  const rules = [...style.matchAll(/(\.rule\d)\{--rule:(var\(--\w+\))\}/g)];
  return rules.map(([, rule, colour]) => `${rule} ${look.replaceAll('var(--rule)', colour)}`);
}
