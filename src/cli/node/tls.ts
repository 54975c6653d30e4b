// `peerster tls`: issues, lists and renews the TLS certificates of servers and their clients.

import { X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { getSubjectField } from '../../api/access/certificate-subject.js';
import { ACCESS_SCOPES } from '../../api/access/scope.js';
import {
  type ClientIdentity,
  createClientDirectory,
  listCertificateHosts,
  renewServerCertificate,
  VALIDITY_DAYS,
} from '../../api/tls/certificate-authority.js';
import { CertificateDirectory } from '../../api/tls/certificate-directory.js';
import { type Io, UsageError } from '../io.js';
import { printList } from '../output/format-values.js';
import { commanderCommand } from '../parser/commander-command.js';
import { Argument, Option, Parser } from '../parser/declarations.js';
import { integerParser } from '../parser/values.js';

const EXAMPLES = `
Examples:
  peerster node --ui-addr=0.0.0.0 --tls=certificates
  peerster tls client certificates --name alice --scope read
  peerster send --address HOST:10000 --tls alice "hello"
  peerster tls show certificates
  peerster tls renew certificates --host node1.example.org

See docs/guides/secure-api.md for more about remote access.`;

const DIRECTORY = new Argument('<dir>', "the server's certificate directory, as passed to --tls").nonEmpty();

/** The `peerster tls` command and its subcommands. */
export const tlsCommand = commanderCommand((io) =>
  new Parser('peerster tls')
    .description(
      'Issues, shows and renews the TLS certificates that servers and clients use to authenticate each other.',
    )
    .addCommand(clientParser(io))
    .addCommand(showParser(io))
    .addCommand(renewParser(io))
    .addHelpText('after', EXAMPLES),
);

function clientParser(io: Io): Parser {
  return new Parser('client')
    .summary('issue or renew a client certificate')
    .description(
      'Creates a directory with the certificates that a client needs to connect to the server, or renews the client certificate in that directory.',
    )
    .addArgument(DIRECTORY)
    .option('--name <name>', 'name of the client (required)', '')
    .addOption(
      new Option('--scope <scope>', 'permission level: read-only access, read and write access, or full access')
        .choices(ACCESS_SCOPES)
        .default('write'),
    )
    .addOption(daysOption(VALIDITY_DAYS.client))
    .addOption(
      new Option('--output-dir <dir>', 'directory to write the certificates to (default: the client name)')
        .path()
        .overridable(),
    )
    .action((directory, flags) => issueClientCertificate(directory, flags, io));
}

function showParser(io: Io): Parser {
  return new Parser('show')
    .summary('list the certificates in a directory')
    .description('Lists the certificates in a directory with their subjects and expiration dates.')
    .addArgument(new Argument('<dir>', 'certificate directory of a server or client').nonEmpty())
    .action((directory) => showCertificates(directory, io));
}

function renewParser(io: Io): Parser {
  return new Parser('renew')
    .summary("renew the server's certificate")
    .description(
      "Renews the server's certificate. A running server reloads it within seconds, and existing client certificates remain valid.",
    )
    .addArgument(DIRECTORY)
    .option('--host <name...>', 'additional host names or IP addresses to include in the certificate')
    .addOption(daysOption(VALIDITY_DAYS.server))
    .action((directory, flags) => renewCertificate(directory, flags, io));
}

function daysOption(defaultDays: number): Option {
  return new Option('--days <n>', 'validity period in days; 0 issues an expired certificate')
    .overridable()
    .default(defaultDays)
    .argParser(integerParser(0, VALIDITY_DAYS.authority));
}

interface ClientFlags extends ClientIdentity {
  readonly outputDir?: string;
}

interface RenewFlags {
  readonly host?: readonly string[];
  readonly days: number;
}

async function issueClientCertificate(
  directory: string,
  { outputDir: to, ...identity }: ClientFlags,
  io: Io,
): Promise<void> {
  const { name, scope } = identity;
  if (name.trim() === '' || name.length > 64) throw new UsageError('specify a --name of 1 to 64 characters');
  if (to === undefined && /[/\\]|^\.+$/.test(name))
    throw new UsageError(`cannot use "${name}" as a directory name; specify a directory with --output-dir`);
  const copy = new CertificateDirectory(to ?? name);
  const certificate = await createClientDirectory(openCertificateDirectory(directory), copy, identity);
  io.out(
    `wrote a certificate for ${name} to ${copy.path} (scope ${scope}, valid until ${formatExpiryDate(certificate)}); pass this directory to --tls or set PEERSTER_TLS\n`,
  );
}

async function showCertificates(path: string, io: Io): Promise<void> {
  const directory = openCertificateDirectory(path);
  const files = (['ca.pem', 'server.pem', 'client.pem'] as const).filter((file) => directory.has(file));
  const rows = files.map((file) => {
    const certificate = new X509Certificate(directory.read(file));
    const scope = getSubjectField(certificate, 'OU') || '-';
    return [
      file,
      getSubjectField(certificate, 'CN'),
      scope,
      formatExpiryDate(certificate),
      listCertificateHosts(certificate).join(' ') || '-',
    ];
  });
  await printList(
    ['FILE', 'NAME', 'SCOPE', 'VALID UNTIL', 'HOSTS'],
    rows,
    `no certificates found in ${directory.path}`,
    io,
  );
}

async function renewCertificate(path: string, { host = [], days }: RenewFlags, io: Io): Promise<void> {
  const directory = openCertificateDirectory(path);
  await renewServerCertificate(directory, days, host);
  io.out(`server.pem is valid until ${formatExpiryDate(new X509Certificate(directory.read('server.pem')))}\n`);
}

function openCertificateDirectory(path: string): CertificateDirectory {
  if (!existsSync(path))
    throw new Error(`directory ${path} does not exist; run "peerster node --tls=${path}" to create it`);
  return new CertificateDirectory(path);
}

function formatExpiryDate({ validTo }: X509Certificate): string {
  return new Date(validTo).toISOString().slice(0, 10);
}
