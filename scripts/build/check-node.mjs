// Exits with an explanation if Node.js is older than package.json allows. Make, npm's `prepare` script and the Python
// build hook run this file first, so it must use only syntax that old versions of Node.js can parse.
import { readFileSync } from 'fs';

const { engines } = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8'));
const minimum = engines.node.replace('>=', '');
if (process.versions.node.localeCompare(minimum, 'en', { numeric: true }) < 0) {
  const found = `${process.execPath} is version ${process.versions.node}`;
  console.error(`Peerster requires Node.js ${minimum} or later, but ${found}: install a current Node.js`);
  process.exit(1);
}
