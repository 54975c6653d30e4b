import type { NetworkReport } from '../src/testbed/recording/network-report.js';

export declare function playMillion(...changes: readonly string[]): {
  readonly report: NetworkReport;
  readonly cost: { readonly seconds: number; readonly cpuSeconds: number; readonly mebibytes: number };
};
