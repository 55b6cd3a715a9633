import { expect, test } from 'vitest';
import type { ApplicationPlan } from '../../api/applications/application-shapes.ts';
import type { Cli } from '../cli.ts';
import { askAboutPlan } from './apply.ts';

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
