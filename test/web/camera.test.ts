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
