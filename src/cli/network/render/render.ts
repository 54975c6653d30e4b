// `peerster network render`: generates Kubernetes, Compose or Podman manifests from a network file.
//
// Each file written to --output-dir ends with a comment that records the source file and a checksum. The command uses
// that comment to avoid overwriting files that were edited or generated from another network.

import { existsSync, readFileSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { ensureCertificates } from '../../../api/tls/certificate-authority.js';
import { CertificateDirectory } from '../../../api/tls/certificate-directory.js';
import { ensureDirectory } from '../../../system/ensure-directory.js';
import { replaceFile } from '../../../system/partial-files.js';
import { sha256Hex } from '../../../system/sha256.js';
import { type PodAccess, renderKubernetes } from '../../../testbed/deploy/kubernetes.js';
import {
  NODE_IMAGE,
  type Platform,
  type RenderedNetwork,
  renderCompose,
  renderPodman,
} from '../../../testbed/deploy/rendered-network.js';
import { isSelfOrganizing } from '../../../testbed/scenario/membership.js';
import { formatShellWord } from '../../../testbed/scenario/programs/commands.js';
import type { Scenario } from '../../../testbed/scenario/scenario.js';
import { type Io, UsageError, withUsageErrors } from '../../io.js';
import { loadScenario, type NetworkFileText, networkFileDisplayName, readNetworkText } from '../read-network-file.js';
import { formatScenarioFlags } from '../run-flags.js';

/** The options of `peerster network render`. */
export interface RenderFlags {
  readonly outputDir?: string;
  /** Unparsed --set overrides, each in the form NAME=VALUE. */
  readonly set?: readonly string[];
  readonly image: string;
  /** Local port that is forwarded to the API of the first node. */
  readonly port?: number;
  readonly tls?: string;
  readonly insecure?: boolean;
}

const DEFAULT_FIRST_PORT = 20_001;

/**
 * Renders a network file to standard output or to --output-dir. Throws UsageError if the file or the options are
 * invalid.
 */
export async function renderNetworkFile(platform: Platform, file: string, flags: RenderFlags, io: Io): Promise<void> {
  checkAccess(platform, flags);
  const source = await readNetworkText(file, io);
  const scenario = await loadScenario(source, { set: flags.set, engine: 'attached' }, io);
  const access = await preparePodAccess(flags, io);
  const network = withUsageErrors(() => render(platform, scenario, flags, access));
  if (isSelfOrganizing(scenario))
    io.err(
      `note: a self-organizing cluster is deployed without the file's faults, workload and assertions${platform === 'kubernetes' && flags.outputDir === undefined ? `; before you apply the manifests, run: ${network.start.slice(0, 2).join(' && ')}` : ''}\n`,
    );
  if (flags.outputDir === undefined) return io.out(network.files[network.manifest] as string);
  writeFiles(flags.outputDir, network.files, source);
  io.out(formatNextSteps(network, flags.outputDir, file, flags.set));
}

/** Throws UsageError if --tls or --port would have no effect. */
function checkAccess(platform: Platform, { tls, insecure, port, outputDir }: RenderFlags): void {
  if (platform !== 'kubernetes') {
    if (tls !== undefined)
      throw new UsageError(
        `--tls is supported only for kubernetes; with ${platform}, nodes generate their own certificates in a volume`,
      );
  } else if (port !== undefined && (tls !== undefined || insecure === true))
    throw new UsageError(
      `--port cannot be combined with ${tls === undefined ? '--insecure' : '--tls'}: clients reach the nodes by their cluster host names on port ${NODE_IMAGE.apiPort}`,
    );
  else if (port !== undefined && outputDir === undefined)
    throw new UsageError('--port requires --output-dir, because the Kubernetes manifests do not forward ports');
}

/** Formats the commands that deploy the nodes, run the network file against them and remove them. */
function formatNextSteps(
  { start, remove, files }: RenderedNetwork,
  directory: string,
  file: string,
  set: RenderFlags['set'],
): string {
  const path = file === '-' ? 'FILE' : formatShellWord(relative(directory, file));
  const steps = [
    `cd ${formatShellWord(directory)}`,
    ...start,
    ...('nodes.yaml' in files
      ? [`peerster network run ${path}${formatScenarioFlags({ attach: 'nodes.yaml', set })}`]
      : []),
    remove,
  ];
  return `${steps.join('\n')}\n`;
}

function render(
  platform: Platform,
  scenario: Scenario,
  { image, port = DEFAULT_FIRST_PORT, insecure }: RenderFlags,
  access: PodAccess,
): RenderedNetwork {
  if (platform === 'kubernetes') return renderKubernetes(scenario, { image, access });
  const options = { image, firstPort: port, isInsecure: insecure === true };
  return platform === 'compose' ? renderCompose(scenario, options) : renderPodman(scenario, options);
}

async function preparePodAccess(
  { tls, insecure, port = DEFAULT_FIRST_PORT, outputDir: to = '.' }: RenderFlags,
  io: Io,
): Promise<PodAccess> {
  if (insecure === true) return { kind: 'insecure' };
  if (tls === undefined) return { kind: 'forwarded', firstPort: port };
  const directory = new CertificateDirectory(tls);
  await ensureCertificates(directory, (warning) => io.err(`warning: ${warning}\n`));
  const { ca, cert, key } = directory.readServer();
  return {
    kind: 'tls',
    directory: relative(resolve(to), directory.path) || '.',
    files: { 'ca.pem': ca, 'server.pem': cert, 'server-key.pem': key },
  };
}

/**
 * Writes the rendered files to a directory, replacing files that were rendered from the same network file.
 *
 * @throws UsageError if an existing file was edited or was rendered from a different network file. In that case,
 *   nothing is written.
 */
function writeFiles(directory: string, files: Readonly<Record<string, string>>, from: NetworkFileText): void {
  // Standard input has no file name, so the network is identified by a hash of its text.
  const source = from.file === '-' ? `standard input, ${sha256Hex(from.text)}` : relative(directory, from.file);
  const paths = Object.entries(files).map(([name, text]) => ({
    path: join(directory, name),
    text: appendSourceComment(text, source),
  }));
  try {
    const other = paths.find(({ path }) => existsSync(path) && !isRenderedFrom(source, readFileSync(path, 'utf8')));
    if (other !== undefined)
      throw new UsageError(
        `${other.path} already exists and is not an unmodified file generated from ${networkFileDisplayName(from.file)}; delete it or choose a different --output-dir`,
      );
    ensureDirectory(directory);
    for (const { path, text } of paths) replaceFile(path, text);
  } catch (error) {
    if (error instanceof UsageError) throw error;
    throw new Error(`cannot write to ${directory}: ${(error as Error).message}`, { cause: error });
  }
}

const SOURCE_PREFIX = '# Rendered from ';

/** Appends a comment line with the source file and a checksum of the text, which reveals later edits. */
function appendSourceComment(text: string, source: string): string {
  return `${text}${SOURCE_PREFIX}${JSON.stringify(source)}; SHA-256 of the lines above: ${sha256Hex(text)}\n`;
}

function isRenderedFrom(source: string, text: string): boolean {
  return text === appendSourceComment(text.slice(0, Math.max(0, text.lastIndexOf(SOURCE_PREFIX))), source);
}
