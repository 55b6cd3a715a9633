import { expect, test } from 'vitest';
import { parseReasons, withoutQuotedOptions } from './quoted-options.ts';

const mounting = "while mounting volume '/v/_data': failed to mount local volume";
const call = ': mount //10.77.0.3/x:/v/_data, flags: 0x1, data: username=ann,password=a: b';

test.each([
  [`${mounting}${call}: no such device`, `${mounting}: no such device`],
  [`${mounting}${call}: host is down; it runs again`, `${mounting}: host is down; it runs again`],
  [`${mounting}${call}(truncated)`, mounting],
  [
    'VolumeDriver.Mount: -o user=ann,pass=x1,rw failed',
    'VolumeDriver.Mount: -o user=ann,pass=(hidden),rw failed',
  ],
  [
    'logging driver: Options "https://t0k@log.test/t0k": EOF',
    'logging driver: Options "https://log.test": EOF',
  ],
  ['exit 1: password=what a program wrote', 'exit 1: password=what a program wrote'],
])('%s becomes %s', (text, shown) => {
  expect(withoutQuotedOptions(text)).toBe(shown);
  expect(withoutQuotedOptions(shown)).toBe(shown);
});

test('redacts reasons but leaves arguments and environment values unchanged', () => {
  const text = `${mounting}${call}`;
  const json = JSON.stringify({ args: [text], env: [{ value: text }], trouble: { reason: text } });
  expect(parseReasons(json)).toEqual({ args: [text], env: [{ value: text }], trouble: { reason: mounting } });
});
