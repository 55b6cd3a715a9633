import { expect, test } from 'vitest';
import { cliFixture } from '../../test/kit/cli/cli-fixture.ts';

const { skep } = cliFixture();

test.each([
  ['logs web --tail -5', '--tail: "-5" is not a whole number from 0'],
  ['token add --ttl 0', '--ttl: "0" is not a duration from 1m to 30d'],
  ['user add ann --role viewer --ttl 400d', '--ttl: "400d" is not a duration from 1m to 365d'],
])('skep %s names the flag and its range', async (line, message) => {
  expect(await skep(line.split(' '))).toMatchObject({ code: 2, err: expect.stringContaining(message) });
});
