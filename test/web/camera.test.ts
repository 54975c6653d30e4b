import { expect, test } from 'vitest';
import { Camera } from '../../src/web/network/graph/camera.js';

test('Camera.reset restores the fitted view after panning and zooming', () => {
  const camera = new Camera();
  camera.resize(800, 600);
  camera.fit([
    { x: 0, y: 0 },
    { x: 300, y: 200 },
  ]);
  const fitted = camera.matrix;
  camera.moveTo(camera.transform.translate(50, 20).scale(2));
  expect(camera.matrix).not.toEqual(fitted);
  camera.reset();
  expect(camera.matrix).toEqual(fitted);
});

test('a held camera stays until a node leaves the viewport, and a panned camera stays even then', () => {
  const camera = new Camera();
  camera.resize(800, 600);
  const fitUpTo = (x: number) =>
    camera.fit([
      { x: 0, y: 0 },
      { x, y: 200 },
    ]);
  fitUpTo(300);
  const fitted = camera.matrix;
  camera.hold();
  fitUpTo(100);
  expect(camera.matrix).toEqual(fitted);
  fitUpTo(900);
  expect(camera.isInViewport({ x: 900, y: 200 })).toBe(true);
  camera.moveTo(camera.transform);
  camera.hold();
  fitUpTo(9_000);
  expect(camera.isInViewport({ x: 9_000, y: 200 })).toBe(false);
});
