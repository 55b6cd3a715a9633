import fc from 'fast-check';
import { expect, test } from 'vitest';
import { framePacker, packFrame } from './stream-frames.ts';

test('a reused frame has nothing of the frames before, also when the socket has masked them', () => {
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
