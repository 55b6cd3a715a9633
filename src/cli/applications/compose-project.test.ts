import { expect, test } from 'vitest';
import { buildService, buildShop } from '../../../test/kit/applications/application-world.ts';
import type { ApplicationPlan } from '../../api/applications/application-shapes.ts';
import type { Cli } from '../session/cli.ts';
import { checkDirectories } from './compose-project.ts';
import type { Move } from './take-over-facts.ts';

test('a new volume is refused while a host that could run the Compose project does not respond', async () => {
  const survey = { cells: [], silent: [{ cellId: 'h2', why: 'it is down' }] };
  const cli = { client: { call: async () => survey } } as unknown as Cli;
  const check = (flags: object, volumes: object[]) => {
    const move = { request: { spec: buildShop([buildService('db')]) }, flags } as Move;
    const plan = { volumes, services: [{ name: 'db', action: 'create' }], warnings: [] };
    return checkDirectories(cli, move, plan as unknown as ApplicationPlan);
  };
  const volumes = [{ name: 'data.folder', action: 'fill' }];

  await expect(check({ yes: true }, volumes)).rejects.toMatchObject({
    message: 'could not check whether Docker Compose has data for shop, because h2 did not respond',
    hint: expect.stringContaining('--delete-data'),
  });
  expect((await check({ deleteData: true }, volumes)).warnings).toEqual([]);
  expect((await check({}, [])).warnings).toEqual([]);
});
