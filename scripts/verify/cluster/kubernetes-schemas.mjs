// The schemas of Kubernetes, from the Python package kubernetes-validate, which has them all.
import { existsSync } from 'node:fs';
import { must } from '../../check/run.mjs';

const PACKAGE = 'kubernetes-validate==1.37.0';
const ENVIRONMENT = `.cache/${PACKAGE}`;

/** Throws for manifests with a misspelt key, a wrong type, or without what must be there. */
export async function validateManifests(paths) {
  if (!existsSync(`${ENVIRONMENT}/bin/kubernetes-validate`)) {
    await must('python3', ['-m', 'venv', '--clear', ENVIRONMENT]);
    await must(`${ENVIRONMENT}/bin/pip`, ['install', '--quiet', PACKAGE]);
  }
  await must(`${ENVIRONMENT}/bin/kubernetes-validate`, ['--strict', ...paths]);
}
