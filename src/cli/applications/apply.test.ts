import { expect, test } from 'vitest';
import type { ApplicationPlan } from '../../api/applications/application-shapes.ts';
import type { Cli } from '../session/cli.ts';
import { askAboutPlan, refuseOldVersion } from './apply.ts';

test('the prompt says that anonymous volume data is left behind and kept, not deleted', async () => {
  const warnings: string[] = [];
  const cli = {
    warn: (text: string) => warnings.push(text),
    endAtQuestion(question: string) {
      throw new Error(question);
    },
  } as unknown as Cli;
  const plan = { name: 'shop', services: [{ name: 'db', deletes: ['/data'] }] } as ApplicationPlan;

  await expect(askAboutPlan(cli, plan, {})).rejects.toThrow('type the name shop');
  expect(warnings).toEqual([
    expect.stringMatching(
      /^db will start without its data in \/data.* up to 7 days\. To list it: skep volume kept$/,
    ),
  ]);
});

test('--yes does not continue past a host that could not be checked for data', async () => {
  const cli = { flags: { yes: true } } as Cli;
  const services = [{ name: 'db', deletes: [], uncheckedHosts: ['h2'] }];
  const plan = { name: 'shop', services } as unknown as ApplicationPlan;

  await expect(askAboutPlan(cli, plan, {})).rejects.toMatchObject({
    code: 'Unavailable',
    hint: expect.stringContaining('--delete-data'),
  });
  await expect(askAboutPlan(cli, plan, { deleteData: true }, 'Deploy?')).resolves.toBeUndefined();
});

test('--yes does not start an old version on changed data', () => {
  const services = [{ name: 'db', guid: 'shop_db', changedData: 'shop_migrate has already run' }];
  const plan = { name: 'shop', services } as unknown as ApplicationPlan;

  expect(() => refuseOldVersion(plan, {})).toThrow(
    'old version of db, although shop_migrate has already run',
  );
  for (const flags of [{ deleteData: true }, { data: true }])
    expect(() => refuseOldVersion(plan, flags)).not.toThrow();
});
