// Gives the generated Duration and Timestamp their proto3 JSON forms. ts-proto treats Duration as an ordinary message,
// so it would write `{ seconds, nanos }` instead of "1.500s" and read every string as 0. It writes Timestamp fields
// through Date, which would truncate them to milliseconds.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';

const FILE = 'src/gen/google/protobuf/duration.ts';
/** The two JSON methods, and the helper that only the original `fromJSON` uses. */
const GENERATED_METHODS = / {2}fromJSON\(object: any\): Duration.*?(?= {2}create\()/s;
const UNUSED_HELPER = /function isSet\(.*?\n}\n\n/s;

const METHODS = String.raw`  fromJSON(object: any): Duration {
    const match = typeof object === "string" ? /^(-?)(\d+)(?:\.(\d{1,9}))?s$/.exec(object) : null;
    const [, sign = "", seconds, fraction = ""] = match ?? [];
    if (seconds === undefined || BigInt(seconds) > 315_576_000_000n) {
      const value = typeof object === "string" ? JSON.stringify(object) : "of type " + typeof object;
      throw new globalThis.Error("invalid duration " + value + ': must be a string such as "1.5s", up to 10,000 years');
    }
    return { seconds: BigInt(sign + seconds), nanos: globalThis.Number(BigInt(sign + fraction.padEnd(9, "0"))) };
  },

  toJSON(message: Duration): unknown {
    const nanos = message.seconds * 1_000_000_000n + BigInt(Math.round(message.nanos));
    const digits = (nanos < 0n ? -nanos : nanos).toString().padStart(10, "0");
    // The canonical form has 0, 3, 6 or 9 fractional digits.
    const fraction = digits.slice(-9).replace(/(000)+$/, "");
    return (nanos < 0n ? "-" : "") + digits.slice(0, -9) + (fraction && "." + fraction) + "s";
  },

`;

const source = readFileSync(FILE, 'utf8');
if (!GENERATED_METHODS.test(source)) throw new Error(`${FILE} has no fromJSON method to replace`);
writeFileSync(FILE, source.replace(GENERATED_METHODS, () => METHODS).replace(UNUSED_HELPER, ''));

const TIMESTAMP_THROUGH_DATE = /fromTimestamp\(([\w.]+)\)\.toISOString\(\)/g;
const DATE_HELPER = /function fromTimestamp\(.*?\n}\n\n/s;

for (const name of readdirSync('src/gen/peerster', { recursive: true, encoding: 'utf8' })) {
  if (!name.endsWith('.ts')) continue;
  const path = `src/gen/peerster/${name}`;
  const patched = readFileSync(path, 'utf8')
    .replace(TIMESTAMP_THROUGH_DATE, 'Timestamp.toJSON($1)')
    .replace(DATE_HELPER, '');
  if (patched.includes('fromTimestamp(')) throw new Error(`${path} still converts a Timestamp to a Date`);
  writeFileSync(path, patched);
}
