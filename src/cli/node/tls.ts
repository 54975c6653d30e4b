// `peerster tls`: makes, shows and renews the certificates of nodes.
import { X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { Option, Command as Parser } from 'commander';
import { SCOPES } from '../../api/access/scope.js';
import { CertificateDirectory, subjectOf } from '../../api/tls/certificate-directory.js';
import {
  type ClientIdentity,
  hostsOf,
  issueClient,
  renewServer,
  VALID_DAYS,
} from '../../api/tls/complete-directory.js';
import { commanderCommand, integerParser } from '../commander-command.js';
import { type Io, UsageError } from '../io.js';
import { printList } from '../output/format-values.js';

const EXAMPLES = `
Examples:
  peerster node -UIAddr=0.0.0.0 -tls=certificates
  peerster tls client certificates --name alice --scope read
  peerster send --address HOST:10000 --tls alice "hello"
  peerster tls show certificates
  peerster tls renew certificates --host node1.example.org

Everything about calls from other machines: docs/remote.md.`;

const DIRECTORY = ['<dir>', "the server's directory of certificates: that of its -tls"] as const;

/** `peerster tls`. */
export const tlsCommand = commanderCommand((io) =>
  new Parser('peerster tls')
    .description('Makes, shows and renews the certificates by which a server and its callers know one another.')
    .addCommand(clientParser(io))
    .addCommand(showParser(io))
    .addCommand(renewParser(io))
    .addHelpText('after', EXAMPLES),
);

function clientParser(io: Io): Parser {
  return new Parser('client')
    .summary('make or renew the directory of somebody who may call the server')
    .description('Makes the directory that somebody needs to call the server, or renews the certificate in it.')
    .argument(...DIRECTORY)
    .addOption(new Option('--name <name>', 'who it is').makeOptionMandatory())
    .addOption(
      new Option('--scope <scope>', 'what it allows: to look, to send and change, or everything')
        .choices(SCOPES)
        .default('write'),
    )
    .addOption(daysOption(VALID_DAYS.client))
    .option('--output-dir <dir>', 'the directory to make (default: the name)')
    .action((directory, flags) => makeClient(directory, flags, io));
}

function showParser(io: Io): Parser {
  return new Parser('show')
    .summary('show whom the certificates of a directory are for, and until when')
    .description('Shows whom the certificates of a directory are for, and until when.')
    .argument('<dir>', "a server's directory, or the copy of a client")
    .action((directory) => showCertificates(directory, io));
}

function renewParser(io: Io): Parser {
  return new Parser('renew')
    .summary("renew the server's certificate")
    .description(
      "Renews the server's certificate. A server that runs takes it up within seconds; its clients need nothing new.",
    )
    .argument(...DIRECTORY)
    .option('--host <name...>', 'further names or addresses by which browsers and other tools find the server')
    .addOption(daysOption(VALID_DAYS.server))
    .action((directory, flags) => renewCertificate(directory, flags, io));
}

function daysOption(fallback: number): Option {
  return new Option('--days <n>', 'how long it is valid; with 0 it has expired at once')
    .default(fallback)
    .argParser(integerParser(0, VALID_DAYS.authority));
}

interface ClientFlags extends ClientIdentity {
  readonly outputDir?: string;
}

interface RenewFlags {
  readonly host?: readonly string[];
  readonly days: number;
}

async function makeClient(directory: string, { outputDir: to, ...identity }: ClientFlags, io: Io): Promise<void> {
  const { name, scope } = identity;
  if (name.trim() === '' || name.length > 64) throw new UsageError('--name must have 1 to 64 characters');
  if (to === undefined && /[/\\]|^\.+$/.test(name))
    throw new UsageError(`the name ${name} is no directory's: say by --output-dir where its files go`);
  const copy = new CertificateDirectory(to ?? name);
  const certificate = await issueClient(open(directory), copy, identity);
  io.out(
    `${copy.path} is the directory of ${name}, with the scope ${scope}, until ${dateOf(certificate)}; it goes with --tls or PEERSTER_TLS\n`,
  );
}

async function showCertificates(path: string, io: Io): Promise<void> {
  const directory = open(path);
  const files = (['ca.pem', 'server.pem', 'client.pem'] as const).filter((file) => directory.has(file));
  const rows = files.map((file) => {
    const certificate = new X509Certificate(directory.read(file));
    const scope = subjectOf(certificate, 'OU') || '-';
    return [file, subjectOf(certificate, 'CN'), scope, dateOf(certificate), hostsOf(certificate).join(' ') || '-'];
  });
  await printList(
    ['FILE', 'NAME', 'SCOPE', 'VALID UNTIL', 'HOSTS'],
    rows,
    `there are no certificates in ${directory.path}`,
    io,
  );
}

async function renewCertificate(path: string, { host = [], days }: RenewFlags, io: Io): Promise<void> {
  const directory = open(path);
  await renewServer(directory, days, host);
  io.out(`server.pem is valid until ${dateOf(new X509Certificate(directory.read('server.pem')))}\n`);
}

function open(path: string): CertificateDirectory {
  if (!existsSync(path)) throw new Error(`there is no directory ${path}; peerster node -tls=${path} makes it`);
  return new CertificateDirectory(path);
}

function dateOf({ validTo }: X509Certificate): string {
  return new Date(validTo).toISOString().slice(0, 10);
}
