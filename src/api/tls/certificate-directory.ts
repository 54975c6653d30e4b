// Provides access to the directory that stores the TLS certificates and keys of a server or a client.

import { createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileVersion } from '../../node/storage/blobs/stored-file.js';
import { createFile, replaceFile } from '../../system/partial-files.js';
import { readTextFile } from '../../system/read-bounded.js';

/** File names in a certificate directory. A client needs only `ca.pem`, `client.pem` and `client-key.pem`. */
export type CertificateFile =
  'ca.pem' | 'ca-key.pem' | 'server.pem' | 'server-key.pem' | 'client.pem' | 'client-key.pem';

/** A TLS server's certificate and key, and the certificate authority that it trusts for clients, in PEM format. */
interface ServerCertificates {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

/** The files that a server loads from its certificate directory. */
const SERVER_FILES = ['ca.pem', 'server.pem', 'server-key.pem'] as const;

/** A directory with the certificates and keys of a server or a client. Methods propagate file system errors. */
export class CertificateDirectory {
  readonly path: string;

  constructor(path: string) {
    this.path = resolve(path);
  }

  has(file: CertificateFile): boolean {
    return existsSync(join(this.path, file));
  }

  read(file: CertificateFile): string {
    return readTextFile(join(this.path, file), 'credentialFile');
  }

  /** Creates a file, unless the file already exists. */
  create(file: CertificateFile, text: string): void {
    createFile(join(this.path, file), text);
  }

  replace(file: CertificateFile, text: string): void {
    replaceFile(join(this.path, file), text);
  }

  /**
   * Reads and validates the server's files. Validation is essential because Node.js treats an empty `ca.pem` as
   * trusting all public certificate authorities, and fails every handshake if the certificate or key is empty.
   */
  readServer(): ServerCertificates {
    const [ca, cert, key] = SERVER_FILES.map((file) => this.read(file)) as [string, string, string];
    for (const certificate of [ca, cert]) void new X509Certificate(certificate);
    void createPrivateKey(key);
    return { ca, cert, key };
  }

  /** An opaque string that changes whenever one of the server's files changes. */
  get serverVersion(): string {
    return SERVER_FILES.map((file) => fileVersion(join(this.path, file))).join(' ');
  }
}
