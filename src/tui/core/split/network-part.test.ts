import { expect, test } from 'vitest';
import { sampleOf } from '../../../../test/kit/tui/tui-samples.ts';
import type { Target } from '../actions/subject.ts';
import { type Facts, factsWith, noFacts } from '../facts.ts';
import type { DrawContext } from '../page.ts';
import { canvasOf, createFrame, frameText } from '../screen/frame.ts';
import { paletteOf } from '../screen/palettes.ts';
import { themeOf, unicodeGlyphs } from '../screen/theme.ts';
import { networkPart } from './network-part.ts';
import type { Part } from './part.ts';

const theme = themeOf('dark', paletteOf('dark', 256), unicodeGlyphs);

function drawnPart(part: Part, facts: Facts): readonly string[] {
  const frame = createFrame(40, 2);
  part.draw(canvasOf(frame), facts, { theme } as DrawContext);
  return frameText(frame)
    .trimEnd()
    .split('\n')
    .map((line) => line.trim());
}

const lrp = (desired: number): Target => ({ subject: { kind: 'lrp', guid: 'web' }, values: { desired } });
const sample = (rxBytesPerS: number, txBytesPerS: number) => {
  const { containers, ...rest } = sampleOf(1, false);
  return {
    kind: 'stats',
    sample: { ...rest, containers: containers.map((each) => ({ ...each, rxBytesPerS, txBytesPerS })) },
  } as const;
};

test('sums the traffic of all instances, and shows a dash while any sample is missing', () => {
  const part = networkPart(lrp(2));
  if (part === undefined) throw new Error('there is no part');
  expect(part.wants.map((want) => want.kind === 'stats' && want.target)).toEqual([
    { instance: 'web/0' },
    { instance: 'web/1' },
  ]);
  const one = factsWith(noFacts, 'network 0', sample(1_048_576, 512));
  expect(drawnPart(part, one)).toEqual(['NETWORK', 'in -   out -']);
  const both = factsWith(one, 'network 1', sample(524_288, 512));
  expect(drawnPart(part, both)).toEqual(['NETWORK', 'in 1.5M/s   out 1K/s']);
  const error = { code: 'Unavailable', message: 'the host closed the metrics stream' } as const;
  expect(drawnPart(part, factsWith(both, 'network 0', { kind: 'broken', error }))).toEqual([
    'NETWORK',
    'in -   out -',
  ]);
});

test('is omitted for cells and for LRPs with too many instances', () => {
  expect(networkPart(lrp(8))?.wants).toHaveLength(8);
  expect(networkPart(lrp(100_000))).toBeUndefined();
  expect(networkPart({ subject: { kind: 'cell', id: 'host-a' }, values: {} })).toBeUndefined();
});
