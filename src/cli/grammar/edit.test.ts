/** `skep edit`, with sed as the editor. No leader runs. */
import { beforeEach, expect, test, vi } from 'vitest';
import { knowingCell } from '../../../test/kit/applications/application-world.ts';
import { buildDesired } from '../../../test/kit/builders.ts';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import { inDirectory } from '../../../test/kit/cli/in-directory.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { encode } from '../../store/core/codec.ts';
import { applicationKey } from '../../store/core/keys.ts';

vi.setConfig({ testTimeout: 120_000, hookTimeout: 120_000 });

const fixture = cliFixture();
const state = () => fixture.api.replica.state;
const web = () => state().desired.get('web' as ProcessGuid)?.value;

async function edit(line: string, script: string, terminal = false) {
  const written = new Map<string, string>();
  const env = { EDITOR: `sed -i '${script}'` };
  const result = await fixture.skep(['edit', ...line.split(' ')], { env, written, terminal });
  return { ...result, kept: [...written.values()] };
}

beforeEach(async () => {
  await fixture.seedLrp('web', 1);
  await fixture.seed({ cells: [knowingCell('c-1')] });
});

test('applies edited service fields as an update', async () => {
  const script =
    's/^image:.*/image: web:2/; s/^instances:.*/instances: 3/; s/^annotation:.*/annotation: new/';
  const { code, err, kept } = await edit('web -y -d --message why', script);
  expect([code, kept], err).toEqual([0, []]);
  expect(err).toMatch(/Changes to web:.*web:2/s);
  expect(web()).toMatchObject({ image: 'web:2', instances: 3, annotation: 'new', generation: 2 });
});

test.each([
  ['web --plan -y', 's/^image:.*/image: web:2/', 0, 'web:2', 1],
  ['web', 's/^image:.*/image: web:2/', 2, 'Cannot prompt', 1],
  ['web', 's/^annotation:.*/annotation: new/', 2, 'Change the annotation of web?', 1],
  ['web -y', 's/^image:/imago:/', 2, 'line ', 1],
  ['web -y', 's/^# .*/# other words/', 0, 'Nothing was changed', 0],
  ['web/0', 'd', 2, 'hint: skep edit web', 0],
  ['we', 'd', 3, 'did you mean "web"', 0],
  ['c-1', 'd', 3, 'skep host label c-1', 0],
])(
  'skep edit %s with %s applies nothing and preserves any edits',
  async (line, script, status, said, files) => {
    const before = state().revision;
    const { code, out, err, kept } = await edit(line, script);
    expect([code, out + err, state().revision]).toEqual([status, expect.stringContaining(said), before]);
    expect([kept.length, err.includes('Your edits are saved in')]).toEqual([files, files > 0]);
  },
);

test('reopens the editor on a terminal with the error above the affected line', async () => {
  const script = '/^# PROBLEM: instances/{n;s/.*/instances: 4/;b}; s/^instances: 1/instances: many/';
  const { code, err } = await edit('web -y -d', script, true);
  expect([code, web()?.instances], err).toEqual([0, 4]);
  expect(await edit('web -y', 's/^instances: .*/instances: many/', true)).toMatchObject({
    code: 2,
    kept: [expect.stringContaining('\ninstances: many')],
  });
});

test('edits an application as a Compose file', async () => {
  inDirectory({ 'compose.yml': 'services: {api: {image: "api:1"}}' });
  expect(await fixture.skep(['up', '-d', '--yes'])).toMatchObject({ code: 0 });
  const record = state().applications.get('shop')!.value;
  const steps = record.apply.steps.map((step) => ({ ...step, state: 'done' as const }));
  await fixture.seed({
    desired: [buildDesired({ guid: 'shop_api', domain: 'shop', image: 'api:1' })],
    raw: {
      [applicationKey('shop')]: encode('application', {
        ...record,
        apply: { ...record.apply, steps, endedAt: 1 },
      }),
    },
  });
  expect((await edit('shop -y', 's/image: api:1/build: ./')).err).toContain(
    'Images cannot be built when editing',
  );
  const { code, err } = await edit('shop -y -d', 's/api:1/api:2/');
  expect([code, err]).toEqual([0, expect.stringMatching(/api:1.*api:2/)]);
  expect(state().applications.get('shop')?.value.apply.id).not.toBe(record.apply.id);
});

test('vi does not start without a terminal', async () => {
  expect(await fixture.skep(['edit', 'web'])).toMatchObject({
    code: 2,
    err: expect.stringContaining('the editor needs a terminal'),
  });
});
