// The fields of the new-network form for a network whose nodes are linked by their positions. A network file cannot
// describe such a network.

import { signal } from '@preact/signals';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import type { Api } from '../api/api.js';
import { NumberField, TextField } from '../ui/controls.js';

const MAX_NODES = 100;
/** Distance between adjacent nodes at the start, as a fraction of the range. Diagonal neighbors are out of range. */
const GRID_SPACING = 0.8;

const [name, nodes, range] = [signal(''), signal('12'), signal('100')];

export function RadioFields() {
  return (
    <>
      <p class="quiet">Two nodes are linked while they are within range of each other. Drag a node to move it.</p>
      <TextField label="Name (optional)" text={name} />
      <NumberField
        label="Nodes"
        value={nodes.value}
        min={1}
        max={MAX_NODES}
        required
        onValue={(value) => (nodes.value = value)}
      />
      <NumberField
        label="Radio range"
        value={range.value}
        min={1}
        required
        onValue={(value) => (range.value = value)}
      />
    </>
  );
}

/** Returns the part of a CreateNetwork request that the fields describe. The delays make packets visible. */
export function toRadioRequest() {
  const delay = { distribution: { case: 'uniform', value: { min: toDuration(100), max: toDuration(300) } } } as const;
  return {
    name: name.value.trim(),
    shape: { case: 'topology', value: { nodes: Number(nodes.value) } },
    radioRange: Number(range.value),
    links: { delay },
  } as const;
}

/** Places the nodes n1, n2 and so on of a new network in a connected grid. */
export async function placeInGrid(
  { networks }: Api,
  network: string,
  count: number,
  radioRange: number,
): Promise<void> {
  const [columns, spacing] = [Math.ceil(Math.sqrt(count)), GRID_SPACING * radioRange];
  const rows = Math.ceil(count / columns);
  for (let index = 0; index < count; index++) {
    const [x, y] = [spacing * (index % columns), spacing * (rows - 1 - Math.floor(index / columns))];
    await networks.moveNode({ network, node: `n${index + 1}`, x, y });
  }
}
