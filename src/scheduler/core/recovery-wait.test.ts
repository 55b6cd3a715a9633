/** Tests recovery onto new hosts, with the real brain on a virtual clock. */
import { expect, test } from 'vitest';
import { buildActual, buildDesired, buildTask, builtAt } from '../../../test/kit/builders.ts';
import { buildVolume, mountOf, volumePlay } from '../../../test/kit/volumes/volume-play.ts';
import { type Application, applicationSchema } from '../../model/application-record.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { encode } from '../../store/core/codec.ts';
import { actualKey, applicationKey, recoveryKey } from '../../store/core/keys.ts';

const needs = { db: [], migrate: ['db'], web: ['migrate'], other: [] };
const shop: Application = applicationSchema.parse({
  v: 1,
  name: 'default',
  history: [{ number: 1, at: 0, by: '', message: '', changes: [] }],
  services: Object.entries(needs).map(([name, own]) => ({ name, guid: name, needs: own })),
  routes: [],
  secrets: [],
  filled: {},
  middlewares: [],
  apply: { id: 'a', kind: 'up', at: 0, by: '', steps: [], endedAt: 0 },
});
const recovery = { v: 1, at: builtAt, asOf: 1, heirs: {} } as const;
const data = buildVolume('data', undefined, { isNew: true, hold: { text: 'its data was lost', since: 0 } });

async function begin() {
  const play = await volumePlay({
    desired: [
      buildDesired({ guid: 'db', instances: 1, mounts: [mountOf('data')] }),
      buildDesired({ guid: 'migrate', instances: 1, completes: 'must' }),
      buildDesired({ guid: 'web', instances: 1 }),
      buildDesired({ guid: 'other', instances: 1 }),
      buildDesired({ guid: 'agent', instances: 0, everyCell: true }),
    ],
    actual: [buildActual({ guid: 'migrate', state: 'COMPLETED' }), buildActual({ guid: 'agent', index: 1 })],
    tasks: [buildTask()],
    raw: {
      [recoveryKey]: encode('recovery', recovery),
      [applicationKey('default')]: encode('application', shop),
      [`/skep/v1/volume/default/data`]: encode('volume', data),
    },
  });
  const states = (guid: string) => play.places(guid).map((text) => text.split(' ')[1]);
  const start = () => play.set(recoveryKey, { ...recovery, startedAt: play.clock.now() });
  const fill = () => play.setVolume(buildVolume('data', 'b'));
  return { ...play, states, start, fill, task: () => [...play.state.tasks.values()][0]?.value };
}

test('places nothing until the hosts and images are ready, without using up task attempts', async () => {
  const { states, refusal, start, task, clock } = await begin();
  await clock.advance(10 * 60_000);
  expect([...states('other'), ...states('agent')]).toEqual(Array(4).fill('UNCLAIMED'));
  expect(refusal('other')?.change).toContain('skep host add --restore');
  expect([task()?.state, task()?.cellId, task()?.rejectionCount]).toEqual(['PENDING', undefined, 0]);
  await start();
  expect([...states('other'), ...states('agent')]).toEqual(Array(4).fill('CLAIMED'));
  expect(task()?.cellId).toBeDefined();
});

test('a service waits for its database, even through a completed migration', async () => {
  const { states, refusal, start, fill, work } = await begin();
  await start();
  expect(refusal('db')?.cause?.code).toBe('volume-held');
  expect(refusal('web')?.message).toBe('waiting for db to start');
  await fill();
  expect([states('db'), states('web')]).toEqual([['CLAIMED'], ['UNCLAIMED']]);
  await work();
  expect([states('db'), states('migrate'), states('web')]).toEqual([['RUNNING'], ['COMPLETED'], ['CLAIMED']]);
});

test('a crash-looping database does not block its dependents', async () => {
  const { states, start, set, clock } = await begin();
  await start();
  const crashed = buildActual({ guid: 'db', state: 'CRASHED', crashCount: 9, since: clock.now() });
  await set(actualKey('db' as ProcessGuid, 0), crashed);
  expect(states('web')).toEqual(['CLAIMED']);
});

test('a manually replaced instance does not wait for its dependencies', async () => {
  const { states, start, set } = await begin();
  await start();
  await set(actualKey('web' as ProcessGuid, 0), undefined);
  expect(states('web')).toEqual(['CLAIMED']);
});
