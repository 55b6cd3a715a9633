import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { eventually } from '../../../test/kit/wait.ts';
import { systemClock } from '../../base/node/system-clock.ts';
import { largestOf, PacketSizes } from './packet-size.ts';

test.each([
  ['nothing', [], undefined],
  ['one full packet', [576, 1280], 1280],
  ['a link with a small MTU', Array(7).fill([1232, 1216, 576]).flat(), 1232],
  ['a link that drops packets of all sizes', [1264, 1248, 1248, 576, 576, 1000], undefined],
])('%s', (_what, echoes, bytes) => {
  expect(largestOf(echoes)).toBe(bytes);
});

test('two agents measure each other, and detect a peer behind a low-MTU link', async () => {
  const narrow = createSocket('udp4').bind(0, '127.0.0.3');
  await once(narrow, 'listening');
  narrow.on('message', (data, from) => {
    if (data.length + 28 <= 1240) narrow.send(data.fill('!'), from.port, from.address, () => undefined);
  });
  const stop = new AbortController();
  onTestFinished(() => {
    stop.abort();
    narrow.close();
  });
  const common = { port: narrow.address().port, clock: systemClock, signal: stop.signal };
  const a = new PacketSizes({ address: '127.0.0.4', ...common });
  const b = new PacketSizes({ address: '127.0.0.5', ...common });
  await eventually('all is measured', async () =>
    expect([a.of('127.0.0.5'), b.of('127.0.0.4'), a.of('127.0.0.3')]).toEqual([1280, 1280, 1232]),
  );
  expect(a.of('127.0.0.5', 'a relay')).toBeUndefined();
});
