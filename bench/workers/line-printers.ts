import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LineFormatter, PRINTED_EVENT_KINDS } from '../../src/node/logging/line-formatter.js';
import { LineWriter } from '../../src/node/logging/line-writer.js';
import type { UdpNode } from '../../src/node/udp/udp-node.js';

/** Writes each node's output lines to a separate temporary file, in the format of `peerster node`. */
export class LinePrinters {
  private readonly directory = mkdtempSync(join(tmpdir(), 'peerster-bench-'));
  private readonly files: { path: string; fd: number; writer: LineWriter }[];

  constructor(nodes: readonly UdpNode[]) {
    this.files = nodes.map((node) => this.print(node));
  }

  /** Closes and removes the files. Returns how many of the `count` messages were not printed, summed over all nodes. */
  close(count: number): number {
    let missing = 0;
    for (const { path, fd, writer } of this.files) {
      writer.close();
      closeSync(fd);
      const printed = new Set(readFileSync(path, 'utf8').match(/\bmessage \d+ x+/g));
      missing += count - printed.size;
    }
    rmSync(this.directory, { recursive: true });
    return missing;
  }

  private print(node: UdpNode): { path: string; fd: number; writer: LineWriter } {
    const path = join(this.directory, `${node.info.name}.txt`);
    const fd = openSync(path, 'w');
    const writer = new LineWriter(fd);
    const lines = new LineFormatter(() => node.query((core) => core.neighbors));
    node.onEvent(PRINTED_EVENT_KINDS, (event) => writer.write(lines.format(event)));
    return { path, fd, writer };
  }
}
