declare const PEERSTER_VERSION: string | undefined;
declare const PEERSTER_COMMIT: string | undefined;

/** The Peerster version from package.json, which scripts/build/main.mjs injects at build time. */
export const VERSION: string = typeof PEERSTER_VERSION === 'string' ? PEERSTER_VERSION : '0.0.0-source';

/**
 * The Git commit of this build, with the suffix `-dirty` if there were uncommitted changes. Undefined if the program
 * was built outside a Git repository.
 */
export const COMMIT = typeof PEERSTER_COMMIT === 'string' ? PEERSTER_COMMIT : undefined;

/** Formats a version and commit for `peerster --version` and for reports. */
export function formatVersion(version: string, commit: string | undefined): string {
  return commit === undefined ? version : `${version} (commit ${commit})`;
}
