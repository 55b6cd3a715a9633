/** Tests the defaults for workers, from the Compose file to the containers that start. */
import { expect, test } from 'vitest';
import { ApplicationWorld } from '../../../test/kit/applications/application-world.ts';
import { specOf, translated } from '../../../test/kit/applications/compose-apps.ts';

const fileOf = (...services: string[]) => specOf(translated(`services:\n  ${services.join('\n  ')}`));

async function begin(): Promise<ApplicationWorld> {
  const world = await ApplicationWorld.begin();
  world.imagePorts.set('web', [80]);
  world.checkedImages.add('checked');
  return world;
}

test.each([
  ['{image: plain}', true],
  ['{image: plain, deploy: {replicas: 2}}', true],
  ['{image: web, command: work}', true],
  ['{image: checked, healthcheck: {disable: true}}', true],
  ['{image: web}', false],
  ['{image: web, command: serve}\n  b: {image: plain, environment: {HOST: a}}', false],
  ['{image: web, command: serve}\n  b: {image: plain, depends_on: [a]}', false],
  ['{image: checked}', false],
  ['{image: plain, expose: [80]}', false],
  ['{image: plain, healthcheck: {test: ok}}', false],
  ['{image: plain, restart: on-failure}', false],
  ['{image: plain, deploy: {mode: replicated}}', false],
])('%s stays stopped after it exits: %s', async (service, staysStopped) => {
  const world = await begin();
  await world.up(fileOf(`a: ${service}`));
  expect(world.lrp('a')?.noRestart === true).toBe(staysStopped);
  expect((await world.plan(fileOf(`a: ${service}`))).hasChanges).toBe(false);
});

test.each([
  ['exit 1', ''],
  ['exit 0', 'deploy: {replicas: 1}'],
])('a new job that ends with %s runs once', async (command, more) => {
  const world = await begin();
  await world.up(fileOf(`billing: {image: plain, command: ${command}, ${more}}`));
  await world.pass(120_000);
  expect(world.started).toEqual(['billing/0 1']);
});

test('services that 0.5.0 deployed keep their policy, and none runs again', async () => {
  const world = await begin();
  const fileWith = (more: string) =>
    fileOf(
      `worker: {image: plain, ${more}}`,
      'done: {image: plain, command: exit 0}',
      'replicated: {image: plain, deploy: {replicas: 1}}',
    );
  // Apart from this list, 0.5.0 sent and stored the same spec.
  const { withoutRestartPolicy, ...as050 } = fileWith('');
  expect(withoutRestartPolicy).toHaveLength(3);
  await world.up(as050);
  expect(world.lrp('done')).toMatchObject({ completes: 'may' });
  world.started.length = 0;

  expect((await world.plan(fileWith(''))).hasChanges).toBe(false);
  await world.up(fileWith('command: other'));
  expect([world.started, world.lrp('worker')?.noRestart]).toEqual([['worker/0 2'], undefined]);

  await world.up(fileWith('restart: "no"'));
  expect(world.lrp('worker')?.noRestart).toBe(true);
});

type Replace = (world: ApplicationWorld, more: string) => Promise<unknown>;
const params = { guid: 'shop_a' };
const update: Replace = (world, more) => world.apply(fileOf(`a: {image: 'plain:2', ${more}}`));

test.each<[string, string, Replace, number]>([
  ['skep up', '', update, 1],
  ['skep update', '', (world) => world.call('startUpdate', { params, body: { change: { image: 'b' } } }), 1],
  ['skep restart', '', (world) => world.call('restart', { body: { lrps: [params] } }), 1],
  [
    'a drain',
    '',
    (world) => world.call('drainCell', { params: { id: world.instance('a')?.cellId ?? '' }, body: {} }),
    1,
  ],
  ['start-first', 'deploy: {update_config: {order: start-first}}', update, 2],
  ['an update of a server', 'expose: [80]', update, 2],
])('with %s, the most containers at once', async (_what, more, replace, expected) => {
  const world = await begin();
  await world.up(fileOf(`a: {image: plain, ${more}}`));
  await replace(world, more);

  let most = 0;
  await world.until(() => {
    most = Math.max(most, world.started.length - world.stopped.length);
    return world.started.length === 2 && world.stopped.length === 1;
  });
  expect(most).toBe(expected);
});
