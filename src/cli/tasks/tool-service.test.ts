/** `skep task run --like` for a service with a profile, with the real applier and brain. */

import { writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { knowingCell } from '../../../test/kit/applications/application-world.ts';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import { inDirectory } from '../../../test/kit/cli/in-directory.ts';
import type { TaskGuid } from '../../model/ids.ts';
import { createBrain } from '../../scheduler/brain.ts';
import { applier } from '../../server/applications/applier.ts';
import { put } from '../../server/write.ts';
import { leaderKey } from '../../store/core/keys.ts';

const fixture = cliFixture();
const skep = (line: string) => fixture.skep(line.split(' '));
const lrps = () =>
  [...fixture.api.replica.state.desired.values()].map(({ value }) => `${value.image} ${value.instances}`);

const file = (tag: number, more = ''): string => `
services:
  db: {image: "db:${tag}", scale: 0}
  tool:
    image: tool:${tag}
    profiles: [tools]
    depends_on: [db]
    environment: {DB_PASSWORD: hunter-2}
    ${more}`;

async function begin(text: string): Promise<void> {
  inDirectory({ 'compose.yaml': text });
  await fixture.seed({ cells: [knowingCell('c-1')] });
  await fixture.api.seed({ puts: [put(leaderKey, { v: 1, server: 'host-a', raftTerm: 1, since: 0 })] });
  const term = new AbortController();
  onTestFinished(() => term.abort());
  const { context, replica } = fixture.api;
  const { bbs, clock, rng, log } = context;
  const fence = { key: leaderKey, revision: replica.state.leader?.revision ?? 0 };
  void createBrain({ bbs, replica, clock, rng, log, serverName: 'host-a' }).lead({
    fence,
    signal: term.signal,
    raftTerm: 1,
  });
  void applier.run(context, term.signal);
}

async function run(flags: string) {
  const { code, out, err } = await skep(`task run ${flags} -o name --like tool -- migrate`);
  expect(code, err).toBe(0);
  return { ...fixture.api.replica.state.tasks.get(out.trim() as TaskGuid)?.value, err };
}

test('uses the current Compose file without starting or changing anything else', async () => {
  await begin(file(1, 'x-skep: {routes: [tool.test], schedules: {night: {cron: daily}}}'));
  await skep('up -y');
  expect(await skep('task run --like tool')).toMatchObject({
    code: 2,
    err: expect.stringContaining('--yes'),
  });
  expect(await run('-dy')).toMatchObject({
    image: 'tool:1',
    secrets: [{}],
    err: expect.stringContaining('depends on db, which is not running'),
  });
  expect(await run('-d')).toMatchObject({ image: 'tool:1' });
  const { edge, schedules } = fixture.api.replica.state;
  expect([edge.routes.size, schedules.size, (await skep('up --plan')).code]).toEqual([0, 0, 0]);
  writeFileSync('compose.yaml', file(2));
  expect(await run('-dy')).toMatchObject({ image: 'tool:2' });
  expect(lrps()).toEqual(['db:1 0', 'tool:2 0']);
});

test('does not change a service deployed by skep up or deploy one without a profile', async () => {
  await begin(file(1, 'scale: 0'));
  for (const name of ['db', 'other']) expect((await skep(`task run -y --like ${name}`)).code).toBe(3);
  await skep('up -y --profile tools');
  writeFileSync('compose.yaml', file(2));
  expect(await run('-dy')).toMatchObject({ image: 'tool:1' });
});

const database = `services: {db: {image: "postgres:1", scale: 0, volumes: ["./data:/data"]}}`;

test("--build does not start a second server on the service's volume", async () => {
  await begin(database);
  await skep('up -y');
  const { code, err } = await skep('task run -y -d --like db --build');
  expect(err).toContain('a second copy of its process could corrupt');
  expect(code).not.toBe(0);
});
