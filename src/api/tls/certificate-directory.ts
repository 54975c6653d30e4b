import { createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileVersion } from '../../node/storage/blobs/stored-file.js';
import { createFile, replaceFile } from '../../node/storage/partial-files.js';

/** The files of a directory of certificates. Clients need three of them: `ca.pem`, `client.pem` and `client-key.pem`. */
export type CertificateFile =
  | 'ca.pem'
  | 'ca-key.pem'
  | 'server.pem'
  | 'server-key.pem'
  | 'client.pem'
  | 'client-key.pem';

/** What a server with TLS shows, and the authority whose clients it lets in, as PEM. */
interface ServerCertificates {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

/** What a server reads of its directory. */
const SERVER_FILES = ['ca.pem', 'server.pem', 'server-key.pem'] as const;

/** A directory with the certificates of a server, or the copy that a client has. Its methods throw what the system throws. */
export class CertificateDirectory {
  readonly path: string;

  constructor(path: string) {
    this.path = resolve(path);
  }

  has(file: CertificateFile): boolean {
    return existsSync(join(this.path, file));
  }

  read(file: CertificateFile): string {
    return readFileSync(join(this.path, file), 'utf8');
  }

  /** Makes a file unless there is one. */
  create(file: CertificateFile, text: string): void {
    createFile(join(this.path, file), text);
  }

  replace(file: CertificateFile, text: string): void {
    replaceFile(join(this.path, file), text);
  }

  /** Throws for files without a certificate or a key, too: TLS takes an empty `ca.pem` for all authorities of the web, and serves nobody without the others. */
  readServer(): ServerCertificates {
    const [ca, cert, key] = SERVER_FILES.map((file) => this.read(file)) as [string, string, string];
    for (const certificate of [ca, cert]) void new X509Certificate(certificate);
    void createPrivateKey(key);
    return { ca, cert, key };
  }

  /** Another text after each change of what a server reads. */
  get serverVersion(): string {
    return SERVER_FILES.map((file) => fileVersion(join(this.path, file))).join(' ');
  }
}

/** A field of a certificate's subject: CN is the name, OU the scope. '' where it is missing. Node.js writes a part a line and escapes line breaks. */
export function subjectOf({ subject }: X509Certificate, part: 'CN' | 'OU'): string {
  return new RegExp(`^${part}=(.*)$`, 'm').exec(subject ?? '')?.[1] ?? '';
}
