// Exits with an explanation if Node.js is too old. The launcher imports this module first, because the other modules
// would fail with a misleading error.

const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
if (major < 26 || (major === 26 && minor < 15)) {
  const found = `${process.execPath} is version ${process.versions.node}`;
  process.stderr.write(`peerster: Peerster requires Node.js 26.15 or later, but ${found}: install a current Node.js\n`);
  process.exit(1);
}
