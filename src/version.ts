declare const PEERSTER_VERSION: string | undefined;
declare const PEERSTER_COMMIT: string | undefined;

/** Of the program, from package.json; scripts/build/main.mjs puts it in. */
export const VERSION: string = typeof PEERSTER_VERSION === 'string' ? PEERSTER_VERSION : '0.0.0-source';

/** That the program was built from, with `-dirty` where files had changed since. Undefined for one that was built outside of git. */
export const COMMIT = typeof PEERSTER_COMMIT === 'string' ? PEERSTER_COMMIT : undefined;

/** As `peerster --version` prints it, and reports do. */
export function versionInWords(version: string, commit: string | undefined): string {
  return commit === undefined ? version : `${version} (commit ${commit})`;
}
