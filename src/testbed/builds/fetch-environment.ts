// The environment of the sandboxed commands that fetch dependencies.
//
// These commands have the user's network and registry settings, which can contain tokens, and the submission controls
// their manifests. They must therefore run none of its code, download only from the registries, and leave no setting
// in a file or a message that the submission's author can read.
import { queryTool } from '../supervisor/toolchains.js';

/** Matches the environment variables that configure package registries, proxies and certificates. */
const NETWORK_VARIABLES =
  /^(?:(?:https?|all|no)_proxy|SSL_CERT_(?:FILE|DIR)|(?:CURL|REQUESTS)_CA_BUNDLE|NODE_EXTRA_CA_CERTS|PIP_(?!CACHE|LOG|REPORT)\w+|npm_config_registry|CARGO_(?:HTTP_\w+|NET_\w+|REGISTRIES_CRATES_IO_PROTOCOL))$/i;

/** Go settings that may be stored in the user's `go env` file, which is not visible inside the sandbox. */
const GO_SETTINGS = ['GOPROXY', 'GOSUMDB', 'GONOSUMDB'];

/**
 * Module that npm loads first, because its flags are not enough. npm 10 runs the `prepare` script of a local package
 * despite `--ignore-scripts`, runs another npm for a Git dependency, and downloads any URL that a manifest or a lock
 * file names. The registry may redirect a request. No lock file is written, because it would name the registry.
 */
const NPM_GUARD = `import processes from 'node:child_process';
import files from 'node:fs/promises';
import http from 'node:http';
import https from 'node:https';
Object.assign(process.env, JSON.parse(process.env.PEERSTER_NPM_CREDENTIALS));
function refuse(what) {
  console.error('the sandbox does not fetch ' + what);
  process.removeAllListeners('exit').exit(1); // npm's own listener would report a bug in npm.
}
const { spawn } = processes;
processes.spawn = (command, args, { env, stdio } = {}) =>
  env?.npm_lifecycle_event ? spawn('/bin/sh', ['-c', 'true'], { env: {}, stdio }) : refuse('or build Git dependencies');
const { writeFile } = files;
files.writeFile = async (path, ...rest) => /(-lock|-shrinkwrap)[.]json$|yarn[.]lock$/.test(path) || writeFile(path, ...rest);
const setting = Object.entries(process.env).find(([name, value]) => /^npm_config_registry$/i.test(name) && value);
const registry = new URL(setting?.[1] ?? 'https://registry.npmjs.org');
const prefix = registry.origin + registry.pathname.replace(/[/]?$/, '/');
const redirects = new Set();
for (const client of [http, https]) {
  const { request } = client;
  client.request = (options) => {
    const { href } = new URL(options.protocol + '//' + options.host + options.path);
    if (!href.startsWith(prefix) && !redirects.has(href)) refuse(href + ', which is not in the package registry');
    return request(options).prependListener('response', ({ headers }) => {
      if (headers.location) redirects.add(new URL(headers.location, href).href);
    });
  };
}`;

/** Matches the variables in which npm expects the credentials for a host. */
const NPM_CREDENTIAL = /^npm_config_\/\/.*:_/;

/**
 * Returns the user's settings for registries and proxies, and the variables that confine the package managers.
 *
 * @param mirror The variables from `findMirrorSettings`.
 */
export function getFetchEnvironment(mirror: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
  const inherited = Object.entries(process.env).filter(([name]) => NETWORK_VARIABLES.test(name));
  const go = JSON.parse(queryTool('go', 'env', '-json', ...GO_SETTINGS) ?? '{}') as Record<string, string>;
  return {
    ...(Object.fromEntries(inherited) as Record<string, string>),
    ...mirror,
    // The shell drops variables whose names contain a slash, so `NPM_GUARD` restores them.
    PEERSTER_NPM_CREDENTIALS: JSON.stringify(
      Object.fromEntries(Object.entries(mirror).filter(([name]) => name.includes('/'))),
    ),
    ...go,
    // With `direct`, Go contacts the host that an import path names, and a repository there could run code.
    GOPROXY: go['GOPROXY']?.replaceAll(/(?<=^|[,|])\s*direct\s*(?=$|[,|])/g, 'off') ?? 'off',
    // Cargo fetches a Git dependency with the `git` program, which then allows no URL other than a mirror's index.
    CARGO_NET_GIT_FETCH_WITH_CLI: 'true',
    GIT_ALLOW_PROTOCOL: mirror['GIT_ALLOW_PROTOCOL'] ?? 'none',
    NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(NPM_GUARD)}`,
    npm_config_omit_lockfile_registry_resolved: 'true',
    npm_config_update_notifier: 'false',
  };
}

/** Minimum length of a part of a URL that `hideSecrets` replaces. Shorter words are common in ordinary messages. */
const MIN_SECRET_CHARS = 7;

/** Replaces the passwords and tokens in `env`. Of a URL, only the host is certain to be no secret. */
export function hideSecrets(text: string, env: Readonly<Record<string, string>>): string {
  const urls = Object.values(env).flatMap((value) => value.split(/[\s,|]+/).filter((each) => /:\/\/|@/.test(each)));
  const secrets = urls.flatMap((url) => {
    const [, credentials = '', path = ''] = /^(?:\w+:\/\/)?(.*@)?[^/?]*(.*)/.exec(url) ?? [];
    const words = `${credentials}${path}`.split(/[:@/?&=]/).filter(({ length }) => length >= MIN_SECRET_CHARS);
    return credentials === '' ? words : [credentials.slice(0, -1), ...words];
  });
  const tokens = Object.entries(env).flatMap(([name, value]) => (NPM_CREDENTIAL.test(name) && value) || []);
  return [...tokens, ...secrets].reduce((rest, secret) => rest.replaceAll(secret, '***'), text);
}
