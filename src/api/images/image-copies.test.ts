import { expect, test } from 'vitest';
import { doubtAbout, type Holder } from './image-copies.ts';

const offer = { id: 'sha256:1', layers: [{ digest: 'sha256:a', bytes: 1 }] };
const holder = (cellId: string, layers: string[]) =>
  ({ cellId, image: 'b:1', layers, runsIt: true }) as Holder;

test('a partial image on one cell does not block copying from another', () => {
  const whole = holder('h1', ['sha256:a']);
  expect(doubtAbout(offer, undefined, [whole, holder('h2', [])])).toBeUndefined();
  expect(doubtAbout(offer, undefined, [whole, holder('h2', ['sha256:b'])])).toContain(
    'host h2 has a different',
  );
});
