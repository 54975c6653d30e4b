// Runs the sweep of docs/guides/move-nodes.md, and saves one chart of its page as docs/media/trace-sweep.svg.
import { execFileSync } from 'node:child_process';
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { composeFigure } from './charts.js';

const TITLE = 'Time to 50% coverage';

const guide = readFileSync('docs/guides/move-nodes.md', 'utf8');
const [, command = ''] = /^peerster (network sweep .*) --output-dir/m.exec(guide) ?? [];
using directory = mkdtempDisposableSync(join(tmpdir(), 'trace-sweep-'));
const words = [...command.split(' '), '--output-dir', directory.path];
execFileSync(process.execPath, ['dist/peerster.cjs', ...words], { stdio: 'inherit' });
const page = readFileSync(join(directory.path, 'sweep.html'), 'utf8');
const [, chart = ''] = /<figure>(.*?)<\/figure>/s.exec(page.slice(page.indexOf(`<h2>${TITLE}`))) ?? [];
writeFileSync('docs/media/trace-sweep.svg', composeFigure(TITLE, [chart]));
