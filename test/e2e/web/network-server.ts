import { TestProcesses } from '../test-processes.js';
import { callApi } from './call-api.js';

/** A `peerster network serve` process that can be killed and restarted on the same port. */
export class NetworkServer {
  private readonly programs = new TestProcesses();
  private address = '127.0.0.1:0';

  /** URL of the web UI. */
  get url(): string {
    return `http://${this.address}/`;
  }

  async start(...flags: string[]): Promise<void> {
    const port = this.address.split(':').at(-1);
    const program = this.programs.start(['network', 'serve', `--port=${port}`, '--ready', ...flags]);
    await program.until(({ lines }) => lines.length > 0);
    this.address = (JSON.parse(program.lines[0] as string) as { address: string }).address;
  }

  async deleteNetworks(): Promise<void> {
    const { networks = [] } = await callApi<{ networks?: { name: string }[] }>(
      this.url,
      'NetworkService/ListNetworks',
      {},
    );
    for (const { name } of networks) await callApi(this.url, 'NetworkService/DeleteNetwork', { network: name });
  }

  async kill(): Promise<void> {
    await this.programs.killAll();
  }
}
