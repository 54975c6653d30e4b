// Random histories of an emulated network, with which tests compare a page that watched live and a page that reloaded.

import { toDuration } from '../../clients/typescript/src/durations.js';
import { Random } from '../../src/core/protocol/random.js';
import { NodeMemory, NodeState } from '../../src/gen/web/peerster/v1alpha/network_pb.js';
import type { Api } from '../../src/web/api/api.js';

/** A network with a paused clock, on which each step runs a few random commands at one time. */
export class RandomHistory {
  private readonly random: Random;
  /** Every third network has a radio range, and every second network has disks. */
  private readonly hasRadio: boolean;

  constructor(
    private readonly api: Api,
    readonly network: string,
    private readonly seed: number,
  ) {
    this.random = new Random(seed);
    this.hasRadio = seed % 3 === 0;
  }

  async create(): Promise<void> {
    await this.api.networks.createNetwork({
      name: this.network,
      seed: BigInt(this.seed),
      shape: { case: 'topology', value: { name: 'ring', nodes: 6 } },
      links: { delay: { distribution: { case: 'uniform', value: { min: toDuration(20), max: toDuration(90) } } } },
      storage: this.seed % 2 === 0,
      ...(this.hasRadio && { radioRange: 100 }),
    });
  }

  /** Advances the clock, and then runs up to three commands. */
  async step(): Promise<void> {
    const duration = toDuration(this.pick([10, 40, 100, 300, 1_200]));
    await this.api.networks.advance({ network: this.network, duration });
    for (let count = this.pick([0, 1, 2, 3]); count > 0; count--) await this.runCommand();
  }

  private pick<T>(choices: readonly T[]): T {
    return choices[Math.floor(this.random.fraction() * choices.length)] as T;
  }

  private async runCommand(): Promise<unknown> {
    const { api, network } = this;
    const { networks } = api;
    const snapshot = await networks.getNetwork({ network });
    const { name, state, position } = this.pick(snapshot.nodes);
    const other = this.pick(snapshot.nodes.filter((node) => node.name !== name)).name;
    const [nodes, links] = [{ names: [name] }, [{ a: name, b: other }]];
    const isLinked = snapshot.links.some(({ a, b }) => [a, b].includes(name) && [a, b].includes(other));
    const cut = { case: 'linkFailure', value: {} } as const;
    // Faults share a few IDs, so that a new fault often has the ID of a healed fault.
    const id = this.pick(['a', 'b', 'c']);
    const toggleFault = (fault: object) =>
      snapshot.faults.some((active) => active.id === id)
        ? networks.healFaults({ network, ids: [id] })
        : networks.addFaults({ network, faults: [{ id, ...fault }] });
    const restart = () =>
      networks.restartNodes({ network, nodes, memory: this.pick([NodeMemory.KEPT, NodeMemory.LOST]) });
    const publish = () => api.node({ network, node: name }).sendMessage({ text: `<i>${name}</i>` });
    const move = () => {
      const [x, y] = [200 * this.random.fraction(), 200 * this.random.fraction()];
      return networks.moveNode({ network, node: name, x, y, speed: position ? this.pick([0, 80]) : 0 });
    };
    return this.pick<() => Promise<unknown>>([
      ...(state === NodeState.UP ? [publish, publish, publish, () => networks.pauseNodes({ network, nodes })] : []),
      ...(state === NodeState.PAUSED ? [() => networks.resumeNodes({ network, nodes })] : []),
      ...(state === NodeState.DOWN ? [restart, restart] : [() => networks.crashNodes({ network, nodes })]),
      ...(this.hasRadio ? [move, move, move, move] : []),
      restart,
      () => networks[isLinked ? 'removeLinks' : 'addLinks']({ network, links }),
      () =>
        snapshot.nodes.length > 5
          ? networks.removeNodes({ network, nodes })
          : networks.addNodes({ network, nodes: [{ neighbors: [name, other] }] }),
      () => toggleFault({ kind: cut, selection: { groups: [{ names: [name, other] }, { names: ['*'] }] } }),
      () => toggleFault({ kind: cut, selection: { senders: nodes, receivers: { names: [other] } } }),
      () => toggleFault({ kind: { case: 'loss', value: 0.3 }, duration: toDuration(500) }),
    ])();
  }
}
