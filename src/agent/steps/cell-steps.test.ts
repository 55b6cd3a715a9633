/** Tests cleanup of the callback containers left by a previous agent. */
import { expect, test } from 'vitest';
import { cellWorld } from '../../../test/kit/cells/cell-world.ts';
import { SkepError } from '../../base/core/errors.ts';

test('a restarted agent removes a leftover callback container, retrying after a failure', async () => {
  const stepHost = { isUsable: () => true, tools: () => Promise.reject(new Error('no steps here')) };
  const world = await cellWorld({ stepHost });
  const { runtime, servers } = world;
  servers.desire({ guid: 'web', image: 'app' });
  servers.claim('web');
  await world.until(() => servers.actual('web').state === 'RUNNING');
  await world.stopAgent();
  const [web] = runtime.running();
  if (web === undefined) throw new Error('web does not run');
  const { signal } = new AbortController();
  const helperOf = async (cellId: string): Promise<string> => {
    const instanceGuid = `of-${cellId}` as typeof web.spec.identity.instanceGuid;
    const identity = { ...web.spec.identity, cellId, instanceGuid };
    const id = await runtime.create({ ...web.spec, identity }, { signal });
    await runtime.start(id, { signal });
    return id;
  };
  const [own, foreign] = [await helperOf('cell-a+http'), await helperOf('cell-b+http')];
  runtime.failNext('remove', new SkepError('Internal', 'busy'));
  world.startAgent();
  await world.until(() => !runtime.containers.has(own));
  expect([...runtime.containers.keys()]).toEqual([web.id, foreign]);
  await world.stopAgent();
});
