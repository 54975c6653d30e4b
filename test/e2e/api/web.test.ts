// Tests, without a browser, how nodes and network servers serve the web UI and the JSON API over HTTP.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, test } from 'vitest';
import { freePorts } from '../../../scripts/lib/free-ports.mjs';
import { ROOT } from '../../architecture/sources.js';
import { requires } from '../../support/requires.js';
import { runCommand } from '../../support/run-command.js';
import { makeTestDirectory } from '../../support/test-directory.js';
import { TestProcesses } from '../test-processes.js';

const programs = new TestProcesses();
afterEach(() => programs.killAll());

function call(url: string, method: string, request = {}): Promise<Response> {
  return fetch(`${url}/peerster.${method.startsWith('Node') ? 'v1' : 'v1alpha'}.${method}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(request),
  });
}

test('nodes that share a GUIPort all start, and all but one warn that they cannot serve the web UI', async () => {
  const [guiPort] = await freePorts(1);
  const nodes = await Promise.all(Array.from({ length: 3 }, () => programs.localNode(`-GUIPort=${guiPort}`)));
  const pages = nodes.flatMap(({ info }) => info.webUrl ?? []);
  expect(pages).toEqual([`http://127.0.0.1:${guiPort}`]);
  const warning = `cannot serve the web UI on GUIPort ${guiPort}: the port is in use`;
  for (const node of nodes)
    if (node.info.webUrl === undefined) await node.until(({ stderr }) => stderr.includes(warning));
  expect(await (await call(pages[0] as string, 'NodeService/GetNode')).json()).toMatchObject({
    node: { name: expect.stringMatching(/^node-/) },
  });
  for (const node of nodes) expect(await node.stop()).toBe(0);
});

test('a node serves the web UI, the JSON API and gRPC on one port if GUIPort equals UIPort', async () => {
  const [port] = await freePorts(1);
  const { info } = await programs.localNode(`-UIPort=${port}`, `-GUIPort=${port}`, '-name=ann');
  expect(info).toMatchObject({ uiAddress: `127.0.0.1:${port}`, webUrl: `http://127.0.0.1:${port}` });
  expect((await call(info.webUrl as string, 'NodeService/SendMessage', { text: 'over HTTP' })).status).toBe(200);
  expect((await runCommand('messages', '--address', info.uiAddress)).lines.join()).toContain('over HTTP');
});

test('network serve hosts the web UI on its API port and prints the URL', async () => {
  const server = programs.startLocally('network', 'serve', '--port', '0');
  await server.until(({ stdout }) => stdout.includes('grpcurl'));
  const [, address, url] = /API at (\S+) and the web UI at (http:\S+)\n/.exec(server.stdout) ?? [];
  expect(url).toBe(`http://${address}`);
  expect(await (await call(url as string, 'NetworkService/ListNetworks')).json()).toEqual({});
  const ready = await programs.startLocally('network', 'serve', '--port', '0', '--ready').ready();
  expect(ready.webUrl).toMatch(/^http:\/\/127\.0\.0\.1:\d+$/);
});

test("network up prints the web UI's URL at startup and exits with status 0 on SIGTERM during the demo", async () => {
  const demo = programs.start(['network', 'up', '--port', '0', '--plain', '--nodes', '3', '--engine', 'emulated']);
  await demo.until(({ stdout }) => /to watch and inject faults: http\S+\n/.test(stdout));
  const [url] = /http:\S+/.exec(demo.stdout) as RegExpExecArray;
  expect(await (await call(url, 'NetworkService/GetNetwork')).json()).toMatchObject({
    network: { name: 'net1', nodeCount: 3 },
  });
  expect(await demo.stop()).toBe(0);
});

describe('docs/reference/api.md', requires('curl'), () => {
  const page = readFileSync(join(ROOT, 'docs/reference/api.md'), 'utf8');
  const [calls, files, network] = [...page.matchAll(/^```sh\n(.*?)^```$/gms)].map(([, block]) => block as string);
  const { path: directory } = makeTestDirectory();
  const run = async (script: string) => {
    const program = programs.run('sh', ['-c', `cd ${directory} && ${script}`]);
    return { status: await program.exited, stdout: program.stdout };
  };

  test('the curl examples in docs/reference/api.md send a message and transfer a file', async () => {
    const { info } = await programs.localNode('-GUIPort=0', '-name=alice');
    const script = `${calls}${files}`
      .replaceAll('http://127.0.0.1:10000', info.webUrl as string)
      .replace('-m 5', '-m 1');
    const { stdout, status } = await run(script);
    expect([status, stdout]).toEqual([0, expect.stringContaining('"subscribed"')]);
    expect(stdout.match(/"text":"hello"/g)).toHaveLength(2);
    expect(readFileSync(join(directory, 'copy.txt'), 'utf8')).toBe('meeting notes\n');
  });

  test('the curl examples in docs/reference/api.md partition and heal a network', async () => {
    const { webUrl: address } = await programs.startLocally('network', 'serve', '--port', '0', '--ready').ready();
    const script = (network as string)
      .replace(/^peerster network serve.*$/m, '')
      .replaceAll('http://127.0.0.1:10100', address as string);
    const { stdout, status } = await run(script);
    expect([status, stdout]).toEqual([0, expect.stringMatching(/missing rumor 1 from n1.*"text":"hello"/s)]);
  });
});
