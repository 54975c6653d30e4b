// Checks that every argument of every command has an effect or is refused.
//
// The commands and their options come from the program's own parsers. Each command runs in each of its modes with every
// option, every pair of options, every option twice, every environment variable and a surplus argument. An argument is
// ignored if the command succeeds, and neither removing the argument nor changing its value makes a difference to the
// output, the files, the gRPC requests or the inputs of the layers below (see support/recorded-effects.ts).
//
// A new command needs an entry in `COMMANDS` if it has required arguments, and a new placeholder needs one in `VALUES`.

import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { ensureCertificates } from '../../../src/api/tls/certificate-authority.js';
import { CertificateDirectory } from '../../../src/api/tls/certificate-directory.js';
import { ExitError } from '../../../src/cli/io.js';
import { LOADERS, main } from '../../../src/cli/main.js';
import { ConnectionOption, type Option, type Parser } from '../../../src/cli/parser/declarations.js';
import { openLogDirectory } from '../../../src/node/storage/log/directory-disk.js';
import { message, openLog } from '../../node/storage/log/test-log.js';
import { makeTestDirectory } from '../../support/test-directory.js';
import { FakeIo, inputChunks } from '../fake-io.js';
import { createCapture, ethernet, ipv4, udp } from '../support/capture-file.js';
import { type Recorder, recordEffects, startRecordingServer } from '../support/recorded-effects.js';

interface CommandCases {
  /** The valid command lines to which options are added, without the command's name. The default is an empty line. */
  readonly modes?: readonly string[];
  /** Two values for options whose placeholder has another meaning in `VALUES`. */
  readonly values?: Readonly<Record<string, readonly string[]>>;
  /** Whether a later value of an option replaces an earlier one. */
  readonly lastValueWins?: boolean;
  /** The arguments that are accepted without an effect, each with the reason. */
  readonly ignored?: Readonly<Record<string, string>>;
}

/** Matches the options for which the reference documents that the last value wins. */
const OVERRIDABLE = /<(number|n|port|seconds|duration|ms|fraction|dir)>/;

/** Matches the variables that the reference documents as refusing a conflicting command. */
const PROTECTIVE_VARIABLE = /_(SEND_TO|SANDBOX|CLUSTER_KEY|ENCRYPTED)$/;

/** Matches the generated request IDs and the timestamps. */
const RANDOM_TEXT = /"requestId":"[^"]{8,}"|\d{4}-\d\d-\d\dT[\d:.]+Z|web page: \S+/g;

const OVERRIDE_NOTICE = /^peerster .*: ignoring PEERSTER_.*\n/gm;

/** Number of options above which only `make verify CHECK=extended` tries all pairs. */
const MAX_PAIRED_OPTIONS = 13;

const HASH = 'ab'.repeat(32);
const PRIVATE_MESSAGE = '220e0a014110011a014222024869280a';
const EXTERNAL = '--directory=program --node=./node.sh';

const IMPLIED = 'The other argument implies it.';
const OVERRIDDEN = 'Options override variables.';
const LISTS_METHODS =
  'Listing the methods needs no server, and a wrapper script passes the same options to every call.';
const COURSE_FLAG = "The course's tests pass it to every node.";
const DEMO = 'It applies to the demo, which this test does not run.';

const COMMANDS: Readonly<Record<string, CommandCases>> = {
  node: {
    modes: ['', '--data=data --gui-port=1 --cluster=a --peers=127.0.0.1:1', '-gossipAddr=127.0.0.1:7000'],
    lastValueWins: true,
    ignored: {
      '--course with --simple': IMPLIED,
      '--course with -gossipAddr=127.0.0.1:7000': IMPLIED,
      '--ignore-env with --ui-port': 'The option already overrides the only variable of a node that this test sets.',
      '--membership with --cluster': IMPLIED,
      '--membership with --cluster-key': IMPLIED,
      '--membership with --join': IMPLIED,
      'PEERSTER_IGNORE_ENV differs from --ignore-env': 'The option has no variable.',
      'PEERSTER_JSON with --output=none': OVERRIDDEN,
      'PEERSTER_JSON with --output=text': OVERRIDDEN,
      'PEERSTER_OUTPUT with --json': OVERRIDDEN,
    },
  },
  client: {
    modes: ['--msg=a', '--file=a', `--file=a --request=${HASH}`, '--keywords=a', '--index=a'],
    lastValueWins: true,
    ignored: { '--strict': 'It applies to failed calls, and the recording server accepts every call.' },
  },
  send: { modes: ['hello', '--lines -', '--file=a.txt'] },
  watch: {
    values: { '--count': ['1', '2'] },
    ignored: { '--timeout': 'The watch ends sooner, together with the stream of the recording server.' },
  },
  peers: { modes: ['', 'add 127.0.0.1:1', 'remove 127.0.0.1:1'] },
  join: { modes: ['127.0.0.1:1'] },
  'give-up': { modes: ['bob'] },
  'force-leave': { modes: ['bob'] },
  tags: { modes: ['', 'set a=b', 'remove a'] },
  search: { modes: ['word'] },
  share: { modes: ['a.txt', '- --as=a'] },
  unshare: { modes: [HASH] },
  download: { modes: [HASH], ignored: { '--json with --cancel': 'The command prints nothing in either format.' } },
  call: {
    modes: ['', 'SendMessage {}', 'GetNetwork'],
    ignored: {
      '--address with no arguments': LISTS_METHODS,
      '--network with no arguments': LISTS_METHODS,
      '--node with no arguments': LISTS_METHODS,
      '--timeout with no arguments': LISTS_METHODS,
      '--tls': LISTS_METHODS,
      '--token-file with no arguments': LISTS_METHODS,
    },
  },
  'log check': { modes: ['backup'] },
  'log export': { modes: ['damaged'] },
  'log backup': { modes: ['damaged new'] },
  'log restore': { modes: ['backup data'] },
  'tls client': { modes: ['tls --name=ann'] },
  'tls show': { modes: ['tls'] },
  'tls renew': { modes: ['tls'] },
  'cluster-key create': { modes: ['new'] },
  decode: { modes: [PRIVATE_MESSAGE, '--pcap=capture.pcap'] },
  completion: { modes: ['bash'] },
  'network up': {
    modes: ['', EXTERNAL],
    ignored: { '--membership with --join': IMPLIED, '--plain': DEMO, '--timeout': DEMO },
  },
  'network serve': {
    modes: ['', EXTERNAL],
    lastValueWins: true,
    ignored: {
      '--ready with --json': IMPLIED,
      'PEERSTER_NETWORK_SERVE_JSON with --output=none': OVERRIDDEN,
      'PEERSTER_NETWORK_SERVE_JSON with --output=text': OVERRIDDEN,
      'PEERSTER_NETWORK_SERVE_OUTPUT with --json': OVERRIDDEN,
      '--output with --ready': 'The line of JSON replaces the startup message.',
    },
  },
  'network run': { modes: ['pass.yaml', `pass.yaml ${EXTERNAL}`, 'external.yaml'] },
  'network check': { modes: ['pass.yaml'] },
  'network sweep': { modes: ['pass.yaml'] },
  'network sweep merge': { modes: ['swept'] },
  'network shrink': {
    modes: ['fail.yaml', `fail.yaml ${EXTERNAL} --interface=stdio`, '-- pytest'],
  },
  'network render': {
    modes: ['kubernetes pass.yaml', 'kubernetes pass.yaml --output-dir=new', 'compose pass.yaml', 'podman pass.yaml'],
    values: { '--set': ['nodes=4', 'name=other'], '--tls': ['tls', 'backup/../tls'] },
  },
  'network create': {
    modes: ['--topology=ring', '--join=n1', 'pass.yaml'],
    ignored: { 'PEERSTER_NETWORK differs from --network': 'The variable selects only existing networks.' },
  },
  'network delete': { modes: ['', 'net1'] },
  'network advance': { modes: ['1s'] },
  'network run-until': { modes: ['converged', 'rumor n1 1'] },
  'network watch': { values: { '--kind': ['link', 'fault'] } },
  'network explain': { modes: ['', 'n1 1 n2', 'private n1 n2', `download n1 ${HASH}`] },
  'network fault': { modes: ['loss 0.2', 'linkFailure'] },
  'network partition': { modes: ['n1 n2'] },
  'network add': { modes: ['', 'late'] },
  'network remove': { modes: ['n1'] },
  'network link': { modes: ['n1 n2'] },
  'network unlink': { modes: ['n1 n2'] },
  'network move': { modes: ['n1 1 2'] },
  'network crash': { modes: ['n1'] },
  'network restart': { modes: ['n1'] },
  'network pause': { modes: ['n1'] },
  'network resume': { modes: ['n1'] },
  conform: {
    modes: ['-- ./program/node.sh', '--directory=program -- ./node.sh'],
    values: { '--interface': ['stdio', 'sockets'] },
    ignored: { '--verbose with --json': 'The JSON report always has all details.' },
  },
  grade: {
    modes: ['class'],
    values: { '--regrade': ['ann', 'bob'], '--interface': ['sockets'] },
    ignored: {
      '--interface': 'The hidden option only explains which other command to use.',
      '--no-sandbox': 'It is a permission that applies if no sandbox is available.',
    },
  },
  'course start': {
    lastValueWins: true,
    values: { '--node-addr': ['127.0.0.1:7', '127.0.0.1:8'], '--proxy-addr': ['127.0.0.1:7', '127.0.0.1:8'] },
    ignored: { '--paxosid': COURSE_FLAG, '--paxosproposerretry': COURSE_FLAG, '--totalpeers': COURSE_FLAG },
  },
};

/** Two values for each option, by its definition or else by its placeholder. */
const VALUES: Record<string, readonly string[]> = {
  '--attach <file>': ['nodes.yaml', 'nodes2.yaml'],
  '--token-file <file>': ['token', 'token2'],
  '--grading <file>': ['grading.yaml', 'grading2.yaml'],
  '--moodle-worksheet <file>': ['worksheet.csv', 'worksheet2.csv'],
  '--pcap <file>': ['capture.pcap', 'capture2.pcap'],
  '--directory <dir>': ['program', 'class/ann'],
  '--node <command>': ['./program/node.sh', 'sh'],
  '--client <command>': ['cat', 'echo'],
  '--request <hash>': [HASH, 'cd'.repeat(32)],
  '--nodes <number>': ['6', '7'],
  '--chunk-size <bytes>': ['100', '200'],
  '--only <names>': ['G', 'M'],
  '--line <line>': ['peerster s', 'peerster n'],
  '--set <name=value>': ['loss=5%', 'nodes=4'],
  '--set <name=value,…>': ['ackTimeout=500ms', 'antiEntropy=700ms'],
  '--vary <name=values>': ['loss=0,5%', 'nodes=3,4'],
  '--until <ci=fraction>': ['ci=5%', 'ci=6%'],
  '--shard <index/count>': ['1/2', '2/2'],
  '--compare <strategies>': ['tree,mongering', 'mongering,tree'],
  '--strategy <strategy>': ['mongering', 'tree'],
  '--topology <topology>': ['line', 'star'],
  '--profile <profile>': ['2', '3'],
  'number|n|distance|port|seconds|ms|[address:]port': ['3', '4'],
  'fraction|probability': ['0.1', '0.2'],
  duration: ['7s', '8s'],
  size: ['1GB', '2GB'],
  address: ['localhost', '127.0.0.1'],
  'ip:port|host:port|ip:port,…|host:port,…': ['127.0.0.1:7001', '127.0.0.1:7002'],
  'url...|url,…': ['https://a.example.org', 'https://b.example.org'],
  'key=value': ['a=1', 'b=2'],
  path: ['a.txt', 'token'],
  'file|dir|name|name...|node|nodes|network|seeds|text|topic|id|token|a,b|command|pattern|image': ['n1', 'n2'],
};

const NETWORK = 'nodes: 3\ntopology: line\nworkload: { every: 10 ms, messages: 1 }\n';
const nodeList = (port: number): string =>
  `nodes: [${Array.from({ length: 10 }, (_, i) => `{ name: n${i + 1}, api: "127.0.0.1:${port + i}", gossip: "127.0.0.1:${port + i}" }`).join()}]`;
const capture = (port: number): Uint8Array =>
  createCapture({ little: true, nanoseconds: false, linkType: 1 }, [
    { seconds: 0, fraction: 0, frame: ethernet(ipv4(udp(3, port, Buffer.from(PRIVATE_MESSAGE, 'hex')))) },
  ]);

const FILES = {
  'a.txt': 'a',
  token: 'a'.repeat(43),
  token2: 'b'.repeat(43),
  'pass.yaml': `${NETWORK}assert: [noneLost]`,
  'fail.yaml': `${NETWORK}links: { delay: 1 s }\nassert: [{ delivered: { within: 1 ms } }]`,
  'external.yaml': `${NETWORK}programs: { directory: program, node: ./node.sh }`,
  'nodes.yaml': nodeList(7_000),
  'nodes2.yaml': nodeList(8_000),
  'grading.yaml': 'homework: 1',
  'grading2.yaml': 'homework: 2',
  'worksheet.csv': 'Identifier,Grade,Last modified (grade)\nParticipant 1,,-',
  'worksheet2.csv': 'Identifier,Grade,Last modified (grade)\nParticipant 2,,-',
  'capture.pcap': capture(5),
  'capture2.pcap': capture(6),
  'program/node.sh': '',
  'class/ann/main.go': 'package main\nfunc main() {}',
  'class/bob/main.go': 'package main\nfunc main() {}',
};

/** A positional argument, an option with its value, or an environment variable. */
interface Argument {
  /** Name in the findings. */
  readonly name: string;
  /** The word on the command line, or NAME=VALUE. */
  readonly text: string;
  /** Variants of this argument that differ only in their value. */
  readonly alternatives: readonly string[];
  readonly option?: Option | undefined;
  readonly isVariable?: boolean;
}

interface Outcome {
  readonly isSuccess: boolean;
  readonly effects: string;
}

const { path: root } = makeTestDirectory();
const [original, workingDirectory] = [join(root, 'original'), join(root, 'work')];
let running: { readonly argv: readonly string[]; readonly io: FakeIo; readonly effects: string[] };
let defaultEnv: Record<string, string> = {};
let originalFiles = new Set<string>();

const recorder: Recorder = {
  record: (effect) =>
    void running.effects.push(JSON.stringify(effect, (_, value) => (value instanceof Set ? [...value] : value))),
  stop: () => running.io.stop.abort(),
  async rerun(env) {
    Object.assign(running.io.env, env);
    const status = await main(running.argv, running.io);
    if (status !== 0) throw new ExitError(status);
  },
};

/** Returns the files that the last command has created, and deletes them. Only manifests have a reproducible content. */
function takeCreatedFiles(): string[] {
  return readdirSync('.')
    .filter((name) => !originalFiles.has(name))
    .flatMap((name) => {
      const inner = statSync(name).isDirectory() ? readdirSync(name).map((file) => join(name, file)) : [];
      const files = [name, ...inner].map((path) => (path.endsWith('.yaml') ? path + readFileSync(path, 'utf8') : path));
      rmSync(name, { recursive: true });
      return files;
    });
}

function restoreLogs(): void {
  for (const name of ['data', 'damaged']) {
    rmSync(name, { recursive: true });
    cpSync(join(original, name), name, { recursive: true });
  }
}

async function run(argv: readonly string[], env: Record<string, string> = {}): Promise<Outcome> {
  const io = new FakeIo({ ...defaultEnv, ...env }, inputChunks('input\n'));
  running = { argv, io, effects: [] };
  // A watch would reconnect forever.
  io.err = (text) => (text.includes('reconnecting') ? io.stop.abort() : void (io.stderr += text));
  const status = await main(argv, io);
  const effects = [io.stderr, io.stdout, ...running.effects.sort(), ...takeCreatedFiles()].join('\n');
  if (argv[0] === 'log') restoreLogs();
  return { isSuccess: status === 0, effects: effects.replaceAll(RANDOM_TEXT, '') };
}

beforeAll(async () => {
  const previousDirectory = process.cwd();
  mkdirSync(workingDirectory);
  process.chdir(workingDirectory);
  for (const [path, content] of Object.entries(FILES)) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, content);
  }
  await ensureCertificates(new CertificateDirectory('tls'));
  await writeLogs();
  await main(['log', 'backup', 'data', 'backup'], new FakeIo());
  await main(['network', 'sweep', 'pass.yaml', '--runs=1', '--output-dir=swept'], new FakeIo());
  cpSync('.', original, { recursive: true });
  originalFiles = new Set(readdirSync('.'));
  const servers = [
    await startRecordingServer(recorder),
    await startRecordingServer(recorder),
    await startRecordingServer(recorder),
  ];
  const [port = '', ...otherPorts] = servers.map((server) => String(server.port));
  defaultEnv = { PEERSTER_ADDRESS: port, PEERSTER_UI_PORT: port, PEERSTER_NODE: 'n3', TMPDIR: root };
  VALUES['-a, --address <host:port>'] = otherPorts;
  VALUES['--ui-port <port>'] = otherPorts;
  vi.stubEnv('TMPDIR', root);
  recordEffects(recorder);
  return () => {
    process.chdir(previousDirectory);
    for (const server of servers) server.close();
  };
});

afterAll(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

/** Writes an intact log to the directory `data`, and a log with a damaged first message to `damaged`. */
async function writeLogs(): Promise<void> {
  mkdirSync('data');
  const { store } = openLog(openLogDirectory('data'));
  store.setMetadata('name', 'Ann');
  for (const id of [1, 2, 3]) {
    store.append(message(id));
    await new Promise((resolve) => {
      store.whenSaved(resolve);
      store.flush();
    });
  }
  await new Promise((resolve) => store.close(resolve));
  cpSync('data', 'damaged', { recursive: true });
  const file = 'damaged/log/00000001.segment';
  const bytes = readFileSync(file);
  const at = bytes.indexOf('text 1');
  writeFileSync(file, bytes.fill(0, at, at + 2));
}

/** Returns the command line of a mode with additional options. */
type AddOptions = (...options: Argument[]) => Argument[];

function nameOf({ long, short }: Option): string {
  return long ?? short ?? '';
}

/** The pairs of options that are refused only with some values, files or platforms. */
const CONDITIONAL_CONFLICTS = new Set([
  '--build --node',
  '--custom-metrics --node',
  '--insecure --port',
  '--node --sandbox',
  '--node --strategy',
  '--node --ui-port',
  '--runs --until',
]);

/** Reports whether two refused options may be valid together in other cases. A variable is then refused as well. */
function dependsOnValues(...pair: Argument[]): boolean {
  const names = pair.map(({ name }) => name).sort();
  return pair.some(({ option }) => option?.argChoices !== undefined) || CONDITIONAL_CONFLICTS.has(names.join(' '));
}

/** Runs the command lines of one command, and collects the arguments that it ignores. */
class CommandCheck {
  private readonly cases: CommandCases;
  /** The command's options, including those that its parent consumes. */
  private readonly options: readonly Option[];
  private readonly outcomes = new Map<string, Promise<Outcome>>();
  private readonly checkedPairs = new Set<string>();
  private readonly problems = new Set<string>();
  /** The names of the arguments that had an effect on a successful command. */
  private readonly effective = new Set<string>();
  /** For each argument, the modes and the other options with which it was ignored. */
  private readonly ignored = new Map<string, Set<string>>();

  constructor(
    private readonly command: string,
    private readonly parser: Parser,
    private readonly triesPairs: boolean,
  ) {
    this.cases = COMMANDS[command] ?? {};
    this.options = [...parser.options, ...(parser.parent?.options ?? [])];
  }

  async findIgnoredArguments(): Promise<string[]> {
    for (const mode of this.cases.modes ?? ['']) await this.checkMode(mode);
    const problems = [...this.problems];
    for (const [name, contexts] of this.ignored)
      problems.push(...(this.effective.has(name) ? [...contexts].map((each) => `${name} with ${each}`) : [name]));
    // An invalid entry in `VALUES` must not pass as a refusal. The recording server does not support TLS.
    for (const name of this.parser.options.map(nameOf))
      if (!this.effective.has(name) && !this.ignored.has(name) && name !== '--tls')
        problems.push(`${name} is always refused`);
    return problems.sort();
  }

  private async checkMode(mode: string): Promise<void> {
    const [before = [], after = []] = mode
      .split(/(?=-- )/)
      .map((part) => part.split(' ').flatMap((word) => (word === '' ? [] : this.parseWord(word))));
    const base = [...before, ...after];
    const add: AddOptions = (...extras) =>
      mode.startsWith('-- ') ? [...extras, ...base] : [...before, ...extras, ...after];
    const context = mode === '' ? 'no arguments' : mode.replace(HASH, 'HASH');
    const surplus = this.parseWord('surplus');
    await this.check([...base, surplus], surplus, context);
    for (const argument of base) await this.check(base, argument, context);
    const extras = this.options
      .filter((option) => !base.some((each) => each.option === option))
      .flatMap((option) => this.toArguments(option));
    const combinable: Argument[] = [];
    let isWorking = (await this.run(base)).isSuccess;
    for (const extra of extras) {
      const isIgnored = await this.checkOption(add, extra, context);
      isWorking ||= (await this.run(add(extra))).isSuccess;
      if (!isIgnored && !(extra.option instanceof ConnectionOption)) combinable.push(extra);
    }
    if (!isWorking) this.problems.add(`${context} fails: ${(await this.run(base)).effects.split('\n')[0]}`);
    if (!this.triesPairs) return;
    for (const [i, one] of combinable.entries())
      for (const other of combinable.slice(0, i)) await this.checkPair(add, other, one);
  }

  /** Checks an option alone, as a variable and with two values. Returns true if the option is ignored. */
  private async checkOption(add: AddOptions, flag: Argument, context: string): Promise<boolean> {
    if (await this.check(add(flag), flag, context)) return true;
    const { isSuccess, effects } = await this.run(add(flag));
    if (!isSuccess) return false;
    const variable = this.toVariable(flag);
    if ((await this.run(add(variable))).effects === effects) this.effective.add(variable.name);
    else this.problems.add(`${variable.name} differs from ${flag.name}`);
    const [second] = flag.alternatives;
    if (second === undefined || this.cases.lastValueWins || OVERRIDABLE.test(flag.option?.flags ?? '')) return false;
    const first = { ...flag, name: `repeated ${flag.name}`, alternatives: [] };
    await this.check(add(first, { ...flag, text: second }), first, context);
    return false;
  }

  /** Checks that neither option cancels the other. To save time, a pair is checked in the first mode that allows it. */
  private async checkPair(add: AddOptions, one: Argument, other: Argument): Promise<void> {
    const key = `${one.text} ${other.text}`;
    if (one.option === other.option || this.checkedPairs.has(key)) return;
    const allowed = [(await this.run(add(one))).isSuccess, (await this.run(add(other))).isSuccess];
    if (!allowed.includes(true)) return;
    const isRefused = !(await this.run(add(one, other))).isSuccess;
    if (isRefused && allowed.includes(false)) return;
    this.checkedPairs.add(key);
    for (const [flag, partner] of [
      [one, other],
      [other, one],
    ] as const) {
      // If the two options are refused, either option must override the variable of the other, and not silently.
      const argument = isRefused ? this.toVariable(flag) : flag;
      const line = flag === one ? add(argument, other) : add(one, argument);
      if (isRefused && !dependsOnValues(one, other) && !PROTECTIVE_VARIABLE.test(argument.name)) {
        const { effects } = await this.run(line);
        if (effects.replaceAll(OVERRIDE_NOTICE, '') !== (await this.run(add(partner))).effects)
          this.problems.add(`${partner.text} does not override ${argument.text}`);
      }
      await this.check(line, argument, partner.option?.argChoices === undefined ? partner.name : partner.text);
    }
  }

  /** Records whether one argument of a command line has an effect, and returns true if it is ignored. */
  private async check(line: readonly Argument[], argument: Argument, context: string): Promise<boolean> {
    const { isSuccess, effects } = await this.run(line);
    if (!isSuccess) return false;
    const at = line.indexOf(argument);
    const variants = [
      line.toSpliced(at, 1),
      ...argument.alternatives.map((text) => line.with(at, { ...argument, text })),
    ];
    // Removing a required argument always has an effect, so only its value is changed.
    for (const variant of argument.option === undefined ? variants.slice(-1) : variants) {
      const changed = await this.run(variant);
      if (changed.isSuccess && changed.effects === effects) continue;
      this.effective.add(argument.name);
      return false;
    }
    this.ignored.set(argument.name, (this.ignored.get(argument.name) ?? new Set<string>()).add(context));
    return true;
  }

  private run(line: readonly Argument[]): Promise<Outcome> {
    const key = line.map(({ text }) => text).join(' ');
    const words = line.flatMap(({ text, isVariable }) => (isVariable ? [] : text));
    const env = line.flatMap(({ text, isVariable }) => (isVariable ? [text.split(/=(.*)/, 2)] : []));
    const outcome = this.outcomes.get(key) ?? run([...this.command.split(' '), ...words], Object.fromEntries(env));
    this.outcomes.set(key, outcome);
    return outcome;
  }

  private parseWord(text: string): Argument {
    const option = this.options.find(({ long, short }) => [long, short].includes(text.split('=')[0]));
    if (option === undefined) return { name: text, text, alternatives: [`${text}2`] };
    const [{ name, text: other, alternatives }] = this.toArguments(option) as [Argument];
    return { name, text, alternatives: [other, ...alternatives], option };
  }

  /** Returns an argument for each choice of an option, or a single argument if the option has no list of choices. */
  private toArguments(option: Option): Argument[] {
    const name = nameOf(option);
    const placeholder = /<(.*)>/.exec(option.flags)?.[1];
    if (placeholder === undefined) return [{ name, text: name, alternatives: [], option }];
    const byPlaceholder = Object.entries(VALUES).find(([key]) => key.split('|').includes(placeholder))?.[1];
    const values = option.argChoices ?? this.cases.values?.[name] ?? VALUES[option.flags] ?? byPlaceholder;
    if (values === undefined) throw new Error(`add two values for ${option.flags} to VALUES`);
    const texts = values.map((value) => `${name}=${value}`);
    return texts
      .slice(0, option.argChoices?.length ?? 1)
      .map((text) => ({ name, text, alternatives: texts.filter((other) => other !== text), option }));
  }

  /** Returns the environment variable for an option, following the rules in the reference. */
  private toVariable({ name: flag, text, alternatives, option }: Argument): Argument {
    const isShared =
      option instanceof ConnectionOption ||
      (/^(node|client)$/.test(this.command) && !/^--(tls|token-file)$/.test(flag));
    const name = `peerster ${isShared ? '' : `${this.command} `}${flag.replace(/^-+(no-)?/, '')}`
      .toUpperCase()
      .replaceAll(/[ -]/g, '_');
    const convert = (word: string): string => name + (word.slice(flag.length) || `=${!option?.negate}`);
    return { name, text: convert(text), alternatives: alternatives.map(convert), option, isVariable: true };
  }
}

/** Returns the commands of a tree that users can run, with their names. */
function listCommands(name: string, parser: Parser): [string, Parser][] {
  const subcommands = parser.commands.filter((each) => parser.createHelp().visibleCommands(parser).includes(each));
  const isRunnable = subcommands.length === 0 || parser.registeredArguments.length > 0;
  return [
    ...(isRunnable ? [[name, parser] as [string, Parser]] : []),
    ...subcommands.flatMap((each) => listCommands(`${name} ${each.name()}`, each)),
  ];
}

const commands: [string, Parser][] = [];
for (const [name, load] of Object.entries(LOADERS))
  commands.push(...listCommands(name, (await load()).parser(new FakeIo())));

describe('the command line', () => {
  const listAccepted = (name: string): string[] => Object.keys(COMMANDS[name]?.ignored ?? {}).sort();

  for (const [name, parser] of commands) {
    const isLarge = parser.options.length > MAX_PAIRED_OPTIONS;
    test(`${name} uses or refuses each argument and each pair`, { tags: [isLarge ? 'extended' : 'slow'] }, async () => {
      expect(await new CommandCheck(name, parser, true).findIgnoredArguments()).toEqual(listAccepted(name));
    });
    if (!isLarge) continue;
    test(`${name} uses or refuses each argument`, { tags: ['slow'] }, async () => {
      const found = await new CommandCheck(name, parser, false).findIgnoredArguments();
      // An option that requires another option is always refused here.
      expect(found.filter((each) => !listAccepted(name).includes(each) && !each.endsWith('always refused'))).toEqual(
        [],
      );
    });
  }

  // The comparison cannot find these cases, because they bypass the parser or reach a layer that then ignores them.
  test.each([
    ['send a --network=net1', '--network requires --node'],
    ['version --json', 'unexpected "--json"'],
    ['node --public-url=https://a.example.org', '--public-url requires the web UI'],
  ])('refuses "%s"', async (line, error) => {
    expect(await run(line.split(' '), { PEERSTER_NODE: '' })).toEqual({
      isSuccess: false,
      effects: expect.stringContaining(error),
    });
  });

  test.each([
    ['NETWORK_RUN_SEED=5', 'network run pass.yaml --set=seed=7'],
    ['NETWORK_RUN_ENGINE=local', 'network run pass.yaml --set=engine=emulated'],
    ['NETWORK_RUN_ATTACH=nodes.yaml', 'network run pass.yaml --set=engine=emulated'],
    ['NETWORK_RUN_STRATEGY=tree', 'network run pass.yaml --set=strategy=mongering'],
    ['NETWORK_RUN_STRATEGY=tree', `network run pass.yaml ${EXTERNAL}`],
    ['NETWORK_RUN_SET=strategy=tree', 'network run pass.yaml --strategy=mongering'],
    ['NETWORK_RUN_SET=strategy=tree', 'network run pass.yaml --compare=tree,mongering'],
    ['NETWORK_SHRINK_SEED=5', 'network shrink fail.yaml --set=seed=7'],
    ['NETWORK_CREATE_TOPOLOGY=ring', 'network create pass.yaml'],
    ['NETWORK_CREATE_NODES=4', 'network create pass.yaml'],
    ['TAG=a=b', 'node --course'],
    ['JOIN=127.0.0.1:9', 'node --membership=false'],
    ['MEMBERSHIP=false', 'node --join=127.0.0.1:9'],
    ['SEND_FILE=a.txt', 'send hello'],
    ['DECODE_PCAP=capture.pcap', `decode ${PRIVATE_MESSAGE}`],
  ])('ignores PEERSTER_%s with a notice in "%s"', async (assignment, line) => {
    const [name, value = ''] = `PEERSTER_${assignment}`.split(/=(.*)/);
    const { effects } = await run(line.split(' '), { [name as string]: value });
    expect(effects).toContain(`ignoring ${name},`);
    expect(await run(line.split(' '))).toEqual({ isSuccess: true, effects: effects.replaceAll(OVERRIDE_NOTICE, '') });
  });

  test.each([
    ['PEERSTER_CLUSTER_KEY', 'key', 'node --course'],
    ['PEERSTER_NETWORK_CREATE_ENCRYPTED', 'true', 'network create pass.yaml'],
    ['PEERSTER_NETWORK_CREATE_ENCRYPTED', 'true', 'network create --topology=ring --course'],
    ['PEERSTER_NETWORK_RUN_SANDBOX', 'true', `network run pass.yaml ${EXTERNAL} --in-place`],
    ['PEERSTER_NETWORK_RUN_STRATEGY', 'tree', 'network run external.yaml'],
  ])('names %s=%s when it refuses "%s"', async (name, value, line) => {
    expect(await run(line.split(' '), { [name]: value })).toEqual({
      isSuccess: false,
      effects: expect.stringContaining(name),
    });
  });

  test.each([
    ['send a --to=bob --to=bob', {}],
    ['network run pass.yaml --seed=1 --seed=2', {}],
    // The tutorial tells users to add --interface=stdio to a command line for sockets.
    [`network run pass.yaml ${EXTERNAL} --client=cat --ready-pattern=up --interface=stdio`, {}],
    ['network delete net1', { PEERSTER_NETWORK: 'net2' }],
    ['network serve --json', { PEERSTER_NETWORK_SERVE_OUTPUT: 'none' }],
    ['network serve --output=text', { PEERSTER_NETWORK_SERVE_JSON: 'true' }],
    ['network serve --ready', { PEERSTER_NETWORK_SERVE_OUTPUT: 'none', PEERSTER_NETWORK_SERVE_JSON: 'true' }],
    ['network run pass.yaml --attach=nodes.yaml', { PEERSTER_NETWORK_RUN_ENGINE: 'local' }],
    ['network run pass.yaml --engine=local', { PEERSTER_NETWORK_RUN_ATTACH: 'nodes.yaml' }],
    ['network run pass.yaml --engine=attached', { PEERSTER_NETWORK_RUN_ATTACH: 'nodes.yaml' }],
    ['network list', { PEERSTER_NETWORK: 'net2' }],
    ['version --help', {}],
  ])('accepts "%s"', async (line, env) => {
    expect(await run(line.split(' '), env)).toMatchObject({ isSuccess: true });
  });
});
