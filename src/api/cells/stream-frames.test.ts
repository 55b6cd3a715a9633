import fc from 'fast-check';
import { expect, test } from 'vitest';
import { framePacker, packFrame } from './stream-frames.ts';

test('a reused frame contains no data from earlier frames, even after the socket masks them', () => {
  fc.assert(
    fc.property(fc.array(fc.uint8Array()), (payloads) => {
      const pack = framePacker('stdout');
      for (const payload of payloads) {
        const frame = pack(payload);
        expect(frame).toEqual(packFrame('stdout', payload));
        frame.fill(0xff);
      }
    }),
  );
});
