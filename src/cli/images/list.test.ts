import { beforeEach, expect, test } from 'vitest';
import { buildActual, buildCell, buildDesired } from '../../../test/kit/builders.ts';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import { sendData, sendError } from '../../agent/links/send.ts';
import { scheduleSchema } from '../../model/schedule.ts';
import { readPushed } from '../../server/images/pushed.ts';
import { scheduleKey } from '../../server/schedules/records.ts';
import { put } from '../../server/write.ts';
import { definitionKey, pushedImageKey } from '../../store/core/keys.ts';

const fixture = cliFixture();
const idOf = (number: number): string => `sha256:${String(number).repeat(64)}`;
/**
 * The definitions of `web` use images 1 to 5. Image 1 was loaded, 2 and 7 were pushed, and a non-Skep container uses 6.
 */
const stored = [1, 2, 3, 4, 5, 6, 7].map((number) => ({
  id: idOf(number),
  names: [`web:${number}`, ...(number === 1 ? [] : [`web@${idOf(number)}`])],
  bytes: 5 * 1_048_576,
  isUsed: number === 6,
}));

beforeEach(async () => {
  const web = (number: number) => ({
    ...buildDesired({ image: `web:${number}` }),
    imageDigest: number === 1 ? undefined : idOf(number),
  });
  await fixture.seed({
    cells: ['c-1', 'c-2'].map((id) => buildCell(id)),
    desired: [{ ...web(5), generation: 15 }],
    actual: [buildActual({ state: 'CLAIMED', cellId: 'c-1', instanceGuid: 'i', definition: 15 })],
  });
  const definitions = [1, 2, 3, 4, 5].map((number) => ({
    key: definitionKey(web(1).guid, 10 + number),
    value: JSON.stringify({ ...web(number), number: 10 + number, at: 1, by: '' }),
  }));
  const pushes = [2, 7].flatMap((number) => {
    const value = JSON.stringify({ v: 1, image: `web:${number}`, id: idOf(number), platform: '', cells: [] });
    return [`web:${number}`, `web@${idOf(number)}`].map((name) => ({ key: pushedImageKey(name), value }));
  });
  await fixture.api.seed({ puts: [...definitions, ...pushes] });
});

/** Cell c-1 responds, while the engine on c-2 is down. */
async function skep(line: string) {
  const removed: string[] = [];
  const cells = setInterval(() => {
    for (const { cellId, request, cell } of fixture.api.opened.splice(0)) {
      if (request.kind === 'removeImage') removed.push(request.id);
      if (cellId === 'c-2') void sendError(cell, new Error('no engine'));
      else void sendData(cell, request.kind === 'images' ? stored : true);
    }
  }, 5);
  return { ...(await fixture.skep(line.split(' ')).finally(() => clearInterval(cells))), removed };
}

test('ls shows what uses each image and reports an unresponsive host', async () => {
  const { code, out, err } = await skep('image ls');
  expect(out).toMatch(/c-1 +web:4 +4{12} +5\S+ +kept for web\n.*web:5 .* {2}web\n.*web:6 .* a container\n/);
  expect({ code, err }).toEqual({ code: 9, err: 'Host c-2 is missing from this list: no engine\n' });
});

test('rm names the schedule that requires the image', async () => {
  const job = { kind: 'image', task: { image: 'web:2' } };
  const record = {
    v: 1,
    name: 'night',
    cron: 'daily',
    job,
    changedAt: 1,
    changedBy: '',
    doneUntil: 1,
    runs: [],
  };
  await fixture.api.seed({ puts: [put(scheduleKey('night'), scheduleSchema.parse(record))] });
  expect((await skep('image rm web:2 --yes')).err).toContain('required by web, schedule night');
});

test.each([
  ['web:1', 'may not be available from a registry'],
  ['web:2', 'may not be available from a registry'],
  ['444444444444', 'it is required by web'],
  ['docker.io/library/web:5', 'it is required by web'],
  ['web:6', 'used by a container on c-1'],
  ['web:8', 'host c-2 did not respond'],
  ['web:8 --host c-1', 'image web:8 not found on host c-1'],
  ['web:3 --host c-9', 'host "c-9" not found'],
])('rm %s removes nothing', async (words, reason) => {
  expect(await skep(`image rm -y ${words}`)).toMatchObject({
    err: expect.stringContaining(reason),
    removed: [],
  });
});

test('rm removes an old image pulled from a registry', async () => {
  expect(await skep('image rm -y web:3 --host c-1')).toMatchObject({ code: 0, removed: [idOf(3)] });
});

test("rm on all hosts deletes the tag's push record", async () => {
  expect(await skep('image rm -y web:7')).toMatchObject({ code: 9, removed: [idOf(7)] });
  expect((await readPushed(fixture.api.bbs, ['web:7', 'web:2'], fixture.api.signal)).map(Boolean)).toEqual([
    false,
    true,
  ]);
});
