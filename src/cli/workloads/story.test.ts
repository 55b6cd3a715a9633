/** In-process tests of `skep why --at` and time filters for `skep events`. */
import { expect, test } from 'vitest';
import { buildCell } from '../../../test/kit/builders.ts';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import { begun, killed, runs } from '../../../test/kit/timeline/story-events.ts';
import { encode } from '../../store/core/codec.ts';
import { eventKey } from '../../store/core/keys.ts';
import { screenLines } from './story.ts';

const fixture = cliFixture();

test('explains a cell without --at and rejects an unknown name', async () => {
  await fixture.seed({ cells: [buildCell('a')] });
  fixture.api.opened.push = (...streams) => {
    for (const { cell } of streams) cell.close();
    return 0;
  };
  expect(await fixture.skep(['why', 'a'])).toMatchObject({
    code: 0,
    out: expect.stringMatching(/^cell a at /),
  });
  expect((await fixture.skep(['why', 'b'])).err).toContain('service "b" not found');
});

test('rejects a time before 1970 and names --at', async () =>
  expect((await fixture.skep(['why', 'a', '--at', '0001-01-01T00:00'])).err).toContain('--at'));

test("lists a cell's events through the end of the --until minute", async () => {
  const events = [...begun, killed('03:12:04'), runs('03:12:06', 'web/0', 'b'), runs('03:13:00')];
  await fixture.api.seed({
    puts: events.map((one) => ({ key: eventKey(one.at, 'x'), value: encode('event', one) })),
  });
  const minute = '2026-03-01T03:12Z';
  const { out } = await fixture.skep([
    'events',
    '--host',
    'a',
    '--since',
    minute,
    '--until',
    minute,
    '-o',
    'json',
  ]);
  expect(JSON.parse(out)).toMatchObject([{ type: 'instance.crashed' }]);
});

test('wraps at word boundaries and puts the conclusion last if the page is taller than the terminal', () => {
  const page = [{ text: 'web at 03:12' }, { text: '  web/0 crashed on a' }, { text: '' }, { text: 'More' }];
  const texts = (rows: number) => screenLines(page, { columns: 16, rows }).map(({ text }) => text);
  const conclusion = ['web at 03:12', '  web/0 crashed', '    on a'];
  expect(texts(24)).toEqual([...conclusion, '', 'More']);
  expect(texts(4)).toEqual(['More', '', ...conclusion]);
});
