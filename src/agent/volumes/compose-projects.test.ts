import { expect, test, vi } from 'vitest';
import { composeAskSchema, type InspectedProject } from '../../api/applications/compose-projects.ts';
import type { Foreign } from '../foreign.ts';
import { answerAboutCompose } from './compose-projects.ts';

const [shopId, blogId] = ['a'.repeat(64), 'b'.repeat(64)];
const inspect = { action: 'inspect', project: 'shop' };
const stop = (id: string) => ({
  action: 'set',
  project: 'shop',
  containers: [{ id, shouldRun: false, restart: 'no', maxRetries: 0 }],
});

function startHost(allowAdopting?: string[]) {
  const setState = vi.fn();
  const foreign = {
    allContainers: async () => [
      { id: shopId, composeProject: 'shop', isRunning: false },
      { id: blogId, composeProject: 'blog', isRunning: true },
      { id: 'c', isManaged: true, isRunning: true },
      { id: 'd', swarmStack: 'Shop', isRunning: true },
      { id: 'e', swarmStack: 'blog', isRunning: true },
      { id: 'f', swarmStack: 'Shop', isRunning: false },
    ],
    inspect: async (Id: string) => ({ Id, Config: { Env: [`TOKEN=${Id[0]}`] } }),
    inspectImage: async () => undefined,
    layer: () => ({ changes: async () => [] }),
    setState,
  } as unknown as Foreign;
  const ask = (request: object) =>
    answerAboutCompose(
      { foreign, config: { allowAdopting } },
      composeAskSchema.parse(request),
      new AbortController().signal,
    );
  return { ask, setState };
}

test('lists running and stopped projects', async () => {
  expect(await startHost().ask({ action: 'list' })).toEqual([
    { name: 'blog', containers: 1, running: 1 },
    { name: 'shop', containers: 1, running: 0 },
  ]);
});

test.each([[[]], [['shop_db']], [['blog_*']]])(
  'cell.allowAdopting %j protects the project',
  async (patterns) => {
    const { ask, setState } = startHost(patterns);
    for (const request of [inspect, stop(shopId)]) await expect(ask(request)).rejects.toThrow('Add shop_*');
    expect(setState).not.toHaveBeenCalled();
  },
);

test('access to one project does not extend to another', async () => {
  const { ask, setState } = startHost(['shop_*']);
  expect(JSON.stringify(await ask(inspect)).match(/TOKEN=\w/g)).toEqual(['TOKEN=a']);

  await expect(ask(stop(blogId))).rejects.toThrow('has no container');
  await ask(stop(shopId));
  expect(setState).toHaveBeenCalledOnce();
});

test('checks the running tasks of the Swarm stack with that name for data', async () => {
  const { data } = (await startHost().ask({ ...inspect, findsData: true })) as InspectedProject;
  expect(data).toEqual({ [shopId]: { directories: [] }, d: { directories: [] } });
});
