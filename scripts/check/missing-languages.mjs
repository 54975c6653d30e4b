// Prints the client languages that are not installed, for the Makefile.
import { findMissingLanguages } from '../lib/tools.mjs';

console.log(findMissingLanguages().join(' '));
