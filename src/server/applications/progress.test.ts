/** Tests the progress that operators see during a deployment. */
import { expect, test } from 'vitest';
import {
  ApplicationWorld,
  buildSecret,
  buildService,
  buildShop,
} from '../../../test/kit/applications/application-world.ts';
import { stepWord } from '../../wording/applications/application-text.ts';

const params = { name: 'shop' };

test("a step's status and message never contradict each other", async () => {
  const world = await ApplicationWorld.begin();
  const migrate = buildService('migrate', { run: 'exit 0', completes: 'must' }, { db: 'healthy' });
  await world.apply(buildShop([buildService('db'), migrate]));
  const lines = new Set<string>();
  for (let isOver = false; !isOver; await world.pass(250)) {
    const { apply } = await world.call('getApplication', { params });
    for (const step of apply.steps) lines.add(`${step.name} ${stepWord(step)}: ${step.text}`);
    isOver = apply.endedAt !== undefined;
  }
  expect(lines).toContain('db starting: running, waiting for it to stabilize');
  expect(lines).toContain('migrate started: completed');
  expect([...lines].filter((line) => /starting: (1 of 1 ready|completed)/.test(line))).toEqual([]);
});

test('a service is queued for a new secret during the deployment, and behind only if it fails', async () => {
  const world = await ApplicationWorld.begin();
  const shop = (value: string, run: string) =>
    buildShop(
      [
        buildService('db', { run }),
        buildService('web', { secrets: [{ name: 'shop_pw' }] }, { db: 'healthy' }),
      ],
      { secrets: [buildSecret('shop_pw', value)] },
    );
  const users = async () => (await world.call('getSecret', { params: { name: 'shop_pw' } })).users;
  await world.up(shop('one', 'serve'));
  await world.apply(shop('two', 'exit 3'));
  expect(await users()).toMatchObject([{ guid: 'shop_web', state: 'queued' }]);
  await world.ended();
  expect(await users()).toMatchObject([{ guid: 'shop_web', state: 'behind' }]);
});
