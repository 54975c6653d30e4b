// Tests the Go-style flag syntax and the flags of `peerster node` and `peerster client`.

import { resolve } from 'node:path';
import { assert, pre, property, string } from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  BAD_FLAG_COMBINATION_MESSAGE,
  BAD_HASH_MESSAGE,
  clientCommand,
  parseClientRequest,
} from '../../../src/cli/coursework/client.js';
import { UsageError } from '../../../src/cli/io.js';
import { createNodeParser } from '../../../src/cli/node/flags.js';
import { integerParser } from '../../../src/cli/parser/values.js';
import { FakeIo, run } from '../fake-io.js';
import { parseFlags, parseNodeFlags } from '../support/parse-flags.js';

const createClientParser = () => clientCommand.parser(new FakeIo());
const parse = (argv: readonly string[], env: Record<string, string> = {}) =>
  parseFlags(createNodeParser(), argv, env).opts();
const parseClient = (argv: readonly string[]) => parseFlags(createClientParser(), argv).opts();

describe('parseFlags', () => {
  test.each([['-UIPort=7'], ['--UIPort=7'], ['-UIPort', '7'], ['--UIPort', '7'], ['--ui-port=7'], ['-ui-port', '7']])(
    'parseFlags reads the flag value from %s %s',
    (...argv) => {
      expect(parse(argv.filter((argument) => argument !== undefined)).uiPort).toBe(7);
    },
  );

  test('parseFlags preserves arbitrary values in both the -name=value and -name value forms', async () => {
    await assert(
      property(string(), (value) => {
        expect(parseClient([`-dest=${value}`]).dest).toBe(value);
        expect(parseClient(['-msg', value]).msg).toBe(value);
        // The parser rejects `-dest -A` because `-A` looks like an option. dashes.test.ts covers that error.
        pre(!/^--?[a-z][\w-]*(=|$)/i.test(value));
        expect(parseClient(['-dest', value]).dest).toBe(value);
      }),
      { examples: [['-A'], ['--'], ['-h'], ['-a b'], ['']] },
    );
  });

  test('parseFlags returns the default for an unset flag, or no value if the flag has no default', () => {
    const values = parse([]);
    expect([values.uiPort, values.name, values.simple, values.set]).toEqual([10_000, undefined, undefined, undefined]);
  });

  test.each([
    [['-simple'], true],
    [['-simple=true'], true],
    [['-simple=1'], true],
    [['-simple=false'], false],
    [['-simple=F'], false],
    [['-simple', '-name=x'], true],
  ])('parseFlags reads the boolean flag in %j as %j', (argv, on) => {
    expect(parse(argv).simple ?? false).toBe(on);
  });

  test('parseFlags treats a flag and its alias as one flag and uses the last value given', () => {
    expect(parseClient(['-Dest=a', '-dest=b']).dest).toBe('b');
  });

  test('parseFlags collects all values of a repeated flag', () => {
    expect(parse(['-set=a=1', '-set', 'b=2']).set).toEqual(['a=1', 'b=2']);
  });

  test('parseFlags falls back to environment variables for flags that are not on the command line', () => {
    const env = { PEERSTER_UI_PORT: '8', PEERSTER_LOG_LEVEL: 'debug', PEERSTER_SIMPLE: 'true', PEERSTER_SET: 'a=1' };
    expect(parse([], env).uiPort).toBe(8);
    expect(parse(['-UIPort=9'], env).uiPort).toBe(9);
    expect(parse([], env).logLevel).toBe('debug');
    expect(parse([], env).simple ?? false).toBe(true);
    expect(parse(['-simple=false'], env).simple ?? false).toBe(false);
    expect(parse(['-set=b=2'], env).set).toEqual(['b=2']);
  });

  test('parseFlags reads a variable that is spelled after the name, unless it is a Kubernetes service link', () => {
    expect(parse([], { PEERSTER_UI_PORT: '8' }).uiPort).toBe(8);
    expect(parse([], { PEERSTER_UI_PORT: 'tcp://10.0.0.7:8' }).uiPort).toBe(10_000);
  });

  test.each([
    [['-nonsense=1'], /unknown option '-nonsense'; run "peerster help node"/],
    [['-uiport=1'], /Did you mean --ui-port\?/],
    [['--GUIport=12345'], /Did you mean --gui-port\?/],
    [['-data', '-name', 'x'], /invalid --data value "-name": looks like an option/],
    [['-simple', 'true'], /unexpected "true"/],
    [['-UIPort'], /--ui-port requires a value: use --ui-port <port>/],
    [['-simple=maybe'], /invalid --simple value "maybe": must be true or false/],
    [['-'], /unexpected "-"/],
    [['---x=1'], /unknown option '---x'/],
  ])('parseFlags rejects the arguments %j with a usage error', (argv, message) => {
    expect(() => parse(argv)).toThrow(UsageError);
    expect(() => parse(argv)).toThrow(message);
  });

  test.each([['-h'], ['-help'], ['--help']])(
    'parseFlags treats %s as a request for help unless it is the value of another flag',
    (argument) => {
      expect(() => parse([argument])).toThrow(expect.objectContaining({ code: 'commander.helpDisplayed' }));
      expect(parseClient(['-msg', argument]).msg).toBe(argument);
      expect(parseClient([`-dest=${argument}`]).dest).toBe(argument);
    },
  );

  test('the help lists a flag with its alias, default value and environment variable', { tags: ['slow'] }, async () => {
    expect((await run('node', '-help')).io.stdout.replaceAll(/\s+/g, ' ')).toMatch(
      /--ui-port <port> [^<]*\(alias: -UIPort\) \(default: 10000\) \[PEERSTER_UI_PORT]/,
    );
  });

  test("a node reads neither the client's credential variables nor variables named after an alias", () => {
    expect(parse([], { PEERSTER_TLS: 'a', PEERSTER_TOKEN_FILE: 'b', PEERSTER_UIPORT: '8' })).toEqual(parse([]));
  });

  test.each(['peers', 'join', 'cluster', 'set', 'public-url', 'GUIPort', 'seed', 'metrics'])(
    'a node treats an empty -%s as unset',
    (flag) => {
      expect(parseNodeFlags([`-${flag}=`])).toEqual(parseNodeFlags([]));
      expect(parseNodeFlags([`-${flag}`, ''])).toEqual(parseNodeFlags([]));
    },
  );

  test.each(['-v', '--v', '-v=true'])('a node accepts the one-letter flag as %s', (flag) => {
    expect(parseNodeFlags([flag]).verbose).toBe(true);
  });

  test.each(['', '-1', '1.5', '0x10', '65536', 'ten', '1e3'])('integerParser rejects "%s" as a port number', (text) => {
    expect(() => integerParser(1, 65_535)(text)).toThrow(/must be an integer between 1 and 65535/);
  });
});

const readWithEnv = (env: Record<string, string>, ...argv: string[]) => parseNodeFlags(argv, env);
const read = (...argv: string[]) => readWithEnv({}, ...argv);

describe('peerster node flags', () => {
  test("with --course, the flags have the same defaults as the EPFL course's programs", () => {
    expect(read('--course')).toMatchObject({
      gossipAddress: '127.0.0.1:5000',
      ui: { host: '127.0.0.1', port: 10_000, insecure: false },
      name: undefined,
      defaultName: expect.stringMatching(/^node-5000-[0-9a-f]{6}$/) as string,
      peers: [],
      strategy: 'mongering',
      settings: { antiEntropy: 1_000, routeRumorInterval: 0 },
      level: 'warn',
    });
  });

  test("peerster node accepts the command line that the course's test scripts use", () => {
    const argv =
      '-UIPort=12345 -gossipAddr=127.0.0.1:5001 -name=B -peers=127.0.0.1:5000,127.0.0.1:5002 -simple -rtimer=3 -antiEntropy=2 -GUIPort=12345';
    expect(read(...argv.split(' '))).toMatchObject({
      ui: { port: 12_345 },
      gossipAddress: '127.0.0.1:5001',
      name: 'B',
      peers: ['127.0.0.1:5000', '127.0.0.1:5002'],
      strategy: 'simple',
      settings: { antiEntropy: 2_000, routeRumorInterval: 3_000 },
    });
  });

  test('the kebab-case names are equivalent to the names of the EPFL course', () => {
    const documented = '--course --ui-port=1 --ui-addr=::1 --gui-port=2 --gossip-addr=127.0.0.1:3 --anti-entropy=4';
    const course = '-UIPort=1 -UIAddr=::1 -GUIPort=2 -gossipAddr=127.0.0.1:3 -antiEntropy=4';
    expect(read(...documented.split(' '))).toEqual(read(...course.split(' ')));
    const options = [...createNodeParser().options, ...createClientParser().options];
    expect(options.filter((option) => !/^[a-z-]+$/.test(option.name()))).toEqual([]);
  });

  test('the -set flag overrides protocol settings, and the last value wins', () => {
    expect(read('-course', '-antiEntropy=5', '-set=antiEntropy=250ms,coin=0.25', '-set', 'coin=1').settings).toEqual({
      antiEntropy: 250,
      routeRumorInterval: 0,
      coin: 1,
    });
  });

  test('-set accepts values with units, as network files do', () => {
    expect(read('-course', '-set=coin=80%,antiEntropy=1.5 s').settings).toMatchObject({
      coin: 0.8,
      antiEntropy: 1_500,
    });
  });

  test('-strategy accepts a built-in strategy name or a module path', () => {
    expect(
      ['tree', 'mongering', 'simple', 'strategies/my-strategy.ts'].map(
        (strategy) => read(`-strategy=${strategy}`).strategy,
      ),
    ).toEqual(['tree', 'mongering', 'simple', resolve('strategies/my-strategy.ts')]);
    expect(read('-simple', '-strategy=simple').strategy).toBe('simple');
  });

  test('the -simple flag overrides the PEERSTER_STRATEGY environment variable', () => {
    expect(readWithEnv({ PEERSTER_STRATEGY: 'tree' }).strategy).toBe('tree');
    expect(readWithEnv({ PEERSTER_STRATEGY: 'tree' }, '-simple').strategy).toBe('simple');
  });

  test('peerster node rejects a setting for a non-default strategy unless -strategy is given', () => {
    const message =
      'setting coin applies only to the mongering strategy, but nodes use tree by default; add --strategy=mongering';
    expect(() => read('-set=coin=0.3')).toThrow(message);
    expect(() => read('-course', '-set=treeGraftTimeout=20ms')).toThrow(
      /^setting treeGraftTimeout applies only to the tree strategy, .*; add --strategy=tree$/,
    );
    expect(read('-strategy=tree', '-set=coin=0.3').settings).toMatchObject({ coin: 0.3 });
  });

  test.each([
    ['-gossipAddr=localhost', 'localhost'],
    ['-gossipAddr=127.0.0.1:70000', '70000'],
    ['-peers=127.0.0.1', '127.0.0.1'],
    ['-name=', 'name'],
    ['-name=two\nlines', 'line break'],
    ['-set=nonsense=1', 'nonsense'],
    ['-set=coin=2', 'invalid coin value "2": must be a fraction'],
    ['-uiport=1', '--ui-port'],
    ['-nam=x', '--name'],
    ['-UIPort=', '--ui-port'],
    ['-log-level=loud', 'loud'],
  ])('peerster node exits with status 2 and explains why the flag %j is invalid', async (argument, named) => {
    const { status, io } = await run('node', argument);
    expect([status, io.stderr]).toEqual([2, expect.stringContaining(named)]);
  });

  test('the default node name is stable and differs between gossip addresses', () => {
    const nameAt = (address: string) => read(`-gossipAddr=${address}`).defaultName;
    expect(nameAt('127.0.0.2:5000')).toBe(nameAt('127.0.0.2:5000'));
    expect(nameAt('127.0.0.2:5000')).not.toBe(nameAt('127.0.0.3:5000'));
  });

  test('the default node name is random if the gossip port is 0', () => {
    const names = Array.from({ length: 8 }, () => read('-gossipAddr=127.0.0.1:0').defaultName);
    expect(new Set(names).size).toBe(8);
  });

  test.each([
    ['-UIPort=65536', /invalid --ui-port value "65536"/],
    ['-GUIPort=x', /invalid --gui-port value "x"/],
    ['-rtimer=-1', /invalid --rtimer value "-1": must be between 0 and 3600 seconds/],
    ['-antiEntropy=often', /invalid --anti-entropy value "often"/],
    ['-seed=x', /invalid --seed value "x"/],
    ['-strategy=treee', /unknown dissemination strategy "treee"; did you mean "tree"\?/],
    [
      '-strategy=flood',
      /unknown dissemination strategy "flood"; use mongering, tree, simple or the path of a custom strategy/,
    ],
    ['-set=coin', /invalid --set value "coin": must be NAME=VALUE/],
    ['-set=coin=many', /invalid coin value "many": must be a fraction between 0 and 1, for example 0.2 or 20%/],
    ['-set=sendWindow=80%', /invalid sendWindow value "80%": must be an integer between 1 and 1024/],
    ['-set=hopLimit=2.5', /invalid hopLimit value "2.5": must be an integer between 1 and/],
    ['-set=extensions=0.5', /invalid extensions value "0.5": must be true or false/],
    ['-log-level=loud', /must be one of error, warn, info, debug/],
    ['-log-format=xml', /must be one of pretty, json/],
  ])('peerster node rejects the invalid flag %s', (argument, message) => {
    expect(() => read(argument)).toThrow(message);
  });

  test.each(['tls', 'token-file', 'data', 'shared', 'downloads'])(
    '-%s rejects a path that is empty or looks like another flag',
    (flag) => {
      expect(() => read(`-${flag}=`)).toThrow(
        `--${flag} is empty; provide a value or omit it (check for an unset shell variable)`,
      );
      expect(() => read(`-${flag}`, '-insecure')).toThrow(
        `invalid --${flag} value "-insecure": looks like an option; if it is a path, use ./-insecure`,
      );
    },
  );

  test('peerster node treats an empty environment variable as unset', () => {
    expect(readWithEnv({ PEERSTER_NODE_TLS: '', PEERSTER_DATA: '' })).toMatchObject({
      ui: { tls: undefined },
      directories: { data: undefined },
    });
  });

  test('with --ignore-env, peerster node reads only the variables of --output and --log-level', () => {
    const variablesReadWith = (...argv: string[]): string[] => {
      const names: string[] = [];
      parseNodeFlags(argv, new Proxy({}, { get: (_, name: string) => void names.push(name) }));
      return names.filter((name) => name.startsWith('PEERSTER_'));
    };
    expect(variablesReadWith('--ignore-env')).toEqual(['PEERSTER_OUTPUT', 'PEERSTER_LOG_LEVEL']);
    // Every option except --ignore-env itself has a variable.
    expect(variablesReadWith()).toHaveLength(createNodeParser().options.length - 1);
    expect(variablesReadWith('--ignore-env', '--ignore-env=false')).toEqual(variablesReadWith());
  });

  test.each(['-sync=always', '-retention-size=500kB', '-retention-age=30d'])(
    'peerster node rejects %s if no data directory is set',
    (argument) => {
      expect(() => read(argument)).toThrow('requires a data directory; add --data=DIR');
      expect(() => read(argument, '-data=data')).not.toThrow();
    },
  );

  test('peerster node rejects -simple combined with a different -strategy', () => {
    expect(() => read('-simple', '-strategy=tree')).toThrow('--simple cannot be combined with --strategy=tree');
  });
});

const HASH = 'ab'.repeat(32);
const parseRequest = (...argv: string[]) => parseClientRequest(parseFlags(createClientParser(), argv).opts());

describe('parseClientRequest', () => {
  test.each([
    [['-msg=hi'], 'sendMessage', { text: 'hi', destination: '' }],
    [['-msg=hi', '-dest=bob'], 'sendMessage', { text: 'hi', destination: 'bob' }],
    [['-msg=hi', '-Dest', 'bob'], 'sendMessage', { text: 'hi', destination: 'bob' }],
    [['-msg=hi', '-dest=', '-file', '', '-budget='], 'sendMessage', { text: 'hi', destination: '' }],
    [['-file=a.txt'], 'shareFile', { content: { $case: 'path', value: 'a.txt' } }],
    [['-index=a.txt'], 'shareFile', { content: { $case: 'path', value: 'a.txt' } }],
    [['-file=a', `-request=${HASH}`], 'downloadFile', { name: 'a', metahash: HASH, sources: [] }],
    [
      ['-file=a', `-request=${HASH.toUpperCase()}`, '-dest=bob'],
      'downloadFile',
      { name: 'a', metahash: HASH, sources: ['bob'] },
    ],
    [['-keywords=a,b'], 'searchFiles', { keywords: ['a', 'b'], budget: 0n }],
    [['-keywords=,a,,b*,'], 'searchFiles', { keywords: ['a', 'b*'], budget: 0n }],
    [['-keywords=a', '-budget=7'], 'searchFiles', { keywords: ['a'], budget: 7n }],
    [['-keywords=a', '-budget=0'], 'searchFiles', { keywords: ['a'], budget: 0n }],
  ])('parseClientRequest translates the flags %j into the matching gRPC request', (argv, method, request) => {
    expect(parseRequest(...argv)).toEqual({ method, request });
  });

  test.each([
    [[]],
    [['-msg=']],
    [['-dest=bob']],
    [['-msg=hi', '-file=a']],
    [['-msg=hi', '-keywords=a']],
    [['-file=a', '-dest=bob']],
    [[`-request=${HASH}`]],
    [['-file=a', '-index=a']],
    [['-budget=3']],
    [['-keywords=a', '-file=b']],
  ])('parseClientRequest reports the flags %j as an invalid combination', (argv) => {
    expect(parseRequest(...argv)).toBe(BAD_FLAG_COMBINATION_MESSAGE);
  });

  test.each(['12', `${HASH}00`, 'zz'.repeat(32)])('parseClientRequest rejects the invalid metahash %s', (hash) => {
    expect(parseRequest('-file=a', `-request=${hash}`)).toBe(BAD_HASH_MESSAGE);
  });
});

describe('peerster client', () => {
  test.each([
    ['-dest=b', 'ERROR (Bad argument combination)\n'],
    ['-request=xyz', 'ERROR (Unable to decode hex hash)\n'],
  ])(
    "peerster client prints the course's error message and exits with status 1 for -file=a %s",
    async (flag, message) => {
      const { status, io } = await run('client', '-file=a', flag);
      expect([status, io.stdout]).toEqual([1, message]);
    },
  );

  test('peerster client exits with status 0 if the node is unreachable, or with status 1 if -strict is set', {
    tags: ['slow'],
  }, async () => {
    const statuses = [
      (await run('client', '-msg=x', '-UIPort=1')).status,
      (await run('client', '-msg=x', '-UIPort=1', '-strict')).status,
    ];
    expect(statuses).toEqual([0, 1]);
  });

  test.each(['-tls', '-token-file'])('peerster client names the missing path of %s', async (flag) => {
    const { status, io } = await run('client', '-msg=x', '-UIPort=1', `${flag}=/nowhere`);
    expect(status).not.toBe(0);
    expect(io.stderr).toContain('/nowhere');
  });

  test.each(['-UIPort=x', '-UIPort=0', '-budget=x', '-nonsense'])(
    'peerster client exits with status 2 for the invalid flag %s',
    async (flag) => {
      const { status, io } = await run('client', '-keywords=a', flag);
      expect([status, io.stderr]).toEqual([2, expect.stringMatching(/^peerster client: [^\n]+\n$/)]);
    },
  );
});

describe('the cluster flags of peerster node', () => {
  const parseNode = (flags: string, env: Record<string, string> = {}) =>
    parseNodeFlags(flags.split(' ').filter(Boolean), env);

  test.for([
    ['', undefined, false, 'tree'],
    ['-join=a:1', 'default', true, 'tree'],
    ['-join=a:1 -peers=b:1 -cluster=red -strategy=mongering', 'red', true, 'mongering'],
    ['-cluster-key=key', 'default', true, 'tree'],
    ['-cluster-key=key -peers=b:1', 'default', false, 'tree'],
    ['-cluster=red -peers=b:1 -membership', 'red', true, 'tree'],
    ['-cluster=red -membership=false', 'red', false, 'tree'],
  ] as const)('"%s" selects cluster %s, membership %s and strategy %s', ([flags, cluster, membership, strategy]) => {
    expect(parseNode(flags)).toMatchObject({ cluster, membership, strategy });
  });

  test('selects JSON with --json, and lets --json and --output override the variable of the other', () => {
    expect(parseNode('--json', { PEERSTER_OUTPUT: 'none' })).toMatchObject({ output: 'json', format: 'json' });
    expect(parseNode('', { PEERSTER_OUTPUT: 'none', PEERSTER_JSON: 'true' }).output).toBe('json');
    expect(parseNode('--output=text', { PEERSTER_JSON: 'true' }).output).toBe('text');
    expect(() => parseNode('--output=json')).toThrow('must be one of text, none');
    expect(() => parseNode('--json --output=none')).toThrow('cannot be combined');
  });

  test.for([
    ['', false, 'tree'],
    ['--gossip-addr=127.0.0.1:1 -UIPort=1 --strategy=mongering', false, 'mongering'],
    ['--course', true, 'mongering'],
    ['--course --strategy=tree', true, 'tree'],
    ['-gossipAddr=127.0.0.1:1', true, 'mongering'],
    ['--gossipAddr 127.0.0.1:1', true, 'mongering'],
    ['-gossipAddr=127.0.0.1:1 --course=false', false, 'tree'],
    ['-gossipAddr=127.0.0.1:1 --join=a:1', false, 'tree'],
    ['-gossipAddr=127.0.0.1:1 --cluster-key=key', false, 'tree'],
    ['--name=-gossipAddr', false, 'tree'],
    ['--simple', true, 'simple'],
    ['--strategy=simple', true, 'simple'],
    ['--set=extensions=false', true, 'mongering'],
  ] as const)('"%s" selects course %s and strategy %s', ([flags, course, strategy]) => {
    expect(parseNode(flags)).toMatchObject({ course, strategy });
  });

  test.for(['--join=a:1', '--cluster=red', '--cluster-key=key', '--membership'])('rejects --course with %s', (flag) => {
    expect(() => parseNode(`--course ${flag}`)).toThrow('--course cannot be combined with');
  });

  test.for(['--simple', '--set=extensions=false'])('rejects --course=false with %s', (flag) => {
    expect(() => parseNode(`--course=false ${flag}`)).toThrow('requires the course mode');
  });

  test('rejects the cluster name of plain nodes', () => {
    expect(() => parseNode('--cluster=_')).toThrow('invalid cluster name');
  });

  test("prints the course's lines only in the course mode or with -output", () => {
    const flags = ['-join=a:1', '-join=a:1 -output=text', '-course', ''];
    expect(flags.map((each) => parseNode(each).output)).toEqual(['messages', 'text', 'text', 'messages']);
  });

  test('treats each tag flag as one tag, and rejects a key with two values in the variable', () => {
    expect(parseNode('-join=a:1 -tag=dn=cn=x,ou=y -tag=a=1 -tag=a=1').tags).toEqual({ dn: 'cn=x,ou=y', a: '1' });
    expect(() => parseNode('-join=a:1', { PEERSTER_TAG: 'a=1,a=2' })).toThrow('tag "a" has two values');
  });

  test('collects repeated peers and public URLs', () => {
    expect(read('--peers=a:1,b:2', '-peers', 'c:3').peers).toEqual(['a:1', 'b:2', 'c:3']);
    expect(
      read('--gui-port=0', '--public-url=https://a.example', '--public-url=https://b.example').origins,
    ).toHaveLength(2);
  });

  test('collects repeated seed nodes and tags from flags and variables', () => {
    const expected = { join: ['a:1', 'b:1', 'c:1'], tags: { roles: 'x,y', url: 'a=b' } };
    expect(parseNode('-join=a:1,b:1 -join=c:1 -tag=roles=x,y -tag=url=a=b')).toMatchObject(expected);
    expect(parseNode('', { PEERSTER_JOIN: 'a:1, b:1,c:1', PEERSTER_TAG: 'roles=x,y,url=a=b' })).toMatchObject(expected);
  });

  test.for([
    ['-membership', '-membership requires a cluster'],
    ['-join=a:1 -membership=false', '-join cannot be combined'],
    ['-tag=a=b', '-tag requires membership'],
    ['-join=a:1 -tag=worker', 'must be KEY=VALUE'],
    ['-join=a:1 -tag=role=db -tag=role=web', 'tag "role" has two values'],
    ['-join=a:1 -simple', 'simple mode is not supported'],
  ] as const)('rejects "%s"', ([flags, error]) => {
    expect(() => parseNode(flags)).toThrow(error);
  });
});
