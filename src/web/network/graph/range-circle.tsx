// The circle that shows the radio range of the selected node.

import { useRef } from 'preact/hooks';
import { useAnimationFrame } from '../../ui/hooks.js';
import type { NetworkSession } from '../session.js';
import type { GraphRenderer } from './graph-renderer.js';
import { RADIO_RANGE_LENGTH } from './radio-layout.js';

interface RangeCircleProps {
  readonly renderer: GraphRenderer;
  readonly session: NetworkSession;
}

/** Draws the range of the selected node, if that node has a position. */
export function RangeCircle({ renderer, session: { model, selection } }: RangeCircleProps) {
  const circle = useRef<SVGCircleElement>(null);
  const node = selection.node.value;
  useAnimationFrame(() => {
    if (node === undefined) return;
    const { x, y } = renderer.pixelOf(node);
    for (const [name, value] of Object.entries({ cx: x, cy: y, r: RADIO_RANGE_LENGTH * renderer.camera.transform.k }))
      circle.current?.setAttribute(name, value.toFixed(1));
  });
  if (node === undefined || model.positionOf(node) === undefined) return null;
  return (
    <svg class="radio-range" aria-hidden="true">
      <circle ref={circle} />
    </svg>
  );
}
