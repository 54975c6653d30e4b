// The real clocks and timers. In the library and its copy of gRPC, the build replaces each global with the export of the
// same name. Fake timers in a user's test therefore neither block calls nor trigger timeouts, even if they were
// installed before the library was imported.
import { createRequire } from 'node:module';
import timers from 'node:timers';

export { performance } from 'node:perf_hooks';

/** Returns the original of a function that @sinonjs/fake-timers, which Vitest and Jest use, may have replaced. */
function original(owner, name) {
  return owner[name].clock?.[`_${name}`] ?? owner[name];
}

const NAMES = ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'setImmediate', 'clearImmediate'];
const current = Object.fromEntries(NAMES.map((name) => [name, timers[name]]));
const real = Object.fromEntries(NAMES.map((name) => [name, original(timers, name)]));

export const { setTimeout, clearTimeout, setInterval, clearInterval, setImmediate, clearImmediate } = real;
export const queueMicrotask = original(globalThis, 'queueMicrotask');

// The clone of a fake date is a native date. This also covers `vi.setSystemTime` without fake timers.
const RealDate = structuredClone(new globalThis.Date()).constructor;

export { RealDate as Date };

// node:http2 permanently keeps the timers that node:timers exports when it is first loaded.
Object.assign(timers, real);
createRequire(import.meta.url)('node:http2');
Object.assign(timers, current);
