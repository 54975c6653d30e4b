// Validates manifests against the Kubernetes schemas in the Python package kubernetes-validate.
import { existsSync } from 'node:fs';
import { runOrThrow } from '../../../scripts/lib/run.mjs';

const PACKAGE = 'kubernetes-validate==1.37.0';
const ENVIRONMENT = `.cache/${PACKAGE}`;

/** Throws if a manifest has an unknown key, a value of the wrong type, or a missing required field. */
export async function validateManifests(paths) {
  if (!existsSync(`${ENVIRONMENT}/bin/kubernetes-validate`)) {
    await runOrThrow('python3', ['-m', 'venv', '--clear', ENVIRONMENT]);
    await runOrThrow(`${ENVIRONMENT}/bin/pip`, ['install', '--quiet', PACKAGE]);
  }
  await runOrThrow(`${ENVIRONMENT}/bin/kubernetes-validate`, ['--strict', ...paths]);
}
