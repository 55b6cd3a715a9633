/** Fixture for the application `shop`, deployed from a Git repository. */
import { expect } from 'vitest';
import type { Caller } from '../../../src/api/access.ts';
import { followProblems } from '../../../src/server/gitops/core/problems.ts';
import { ApplicationWorld, buildService, buildShop } from './application-world.ts';

export const params = { name: 'shop' };
export const url = 'https://git.test/shop';
export const shop = (tag: number, ...more: string[]) =>
  buildShop([buildService('web', { image: `web:${tag}` }), ...more.map((name) => buildService(name))]);

/** The initial state: nothing is running, and no repository is tracked. */
export async function beforeFollowing() {
  const world = await ApplicationWorld.begin();
  await world.call('changeGrants', { params, body: { add: { images: ['*'] } } });
  const record = () => world.state.follows.get('shop')?.value;
  const fixture = {
    world,
    view: async (caller?: Caller) =>
      (await world.call('listFollows', {}, caller)).rows.find(({ name }) => name === 'shop'),
    history: () => world.state.applications.get('shop')?.value.history ?? [],
    problems: () => followProblems(world.state, world.server.clock.now()).map(({ code }) => code),
    async settled() {
      const newest = world.git.commits.at(-1)?.commit;
      await world.until(
        () =>
          record()?.head?.commit === newest &&
          !record()?.isDue &&
          !/applying|rehearsing/.test(record()?.head?.state ?? ''),
      );
      return record()?.head;
    },
    push(...commit: Parameters<typeof world.git.push>) {
      world.git.push(...commit);
      return fixture.settled();
    },
    async steer(order: 'sync' | 'resume') {
      await world.call('steerFollow', { params, body: { order } });
      return await fixture.settled();
    },
    async approve() {
      const { commit, plan } = await world.call('planFollow', { params });
      await world.call('approveFollow', { params, body: { commit, basis: plan.basis } });
    },
    async follow(settings: { rehearse?: boolean; approvesFirst?: boolean; branch?: string } = {}) {
      const body = { url, everyMs: 5_000, token: { user: 'git', value: 'hunter2' }, ...settings };
      await world.call('setFollow', { params, body });
      return await fixture.settled();
    },
  };
  return fixture;
}

export async function begin(first = shop(1), rehearse = false) {
  const fixture = await beforeFollowing();
  fixture.world.git.push(first, 'Open the shop');
  expect(await fixture.follow({ rehearse })).toMatchObject({ state: 'applied' });
  return fixture;
}
