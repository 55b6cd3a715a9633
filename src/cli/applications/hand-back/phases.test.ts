import { expect, test } from 'vitest';
import type { Cli } from '../../session/cli.ts';
import { stopApplication } from './phases.ts';

test("disables the application's schedules and failover before taking it down", async () => {
  const schedule = (domain: string) => ({
    name: `${domain}-report`,
    job: { kind: 'image', task: { domain } },
  });
  const reads: Record<string, object> = {
    getApplication: { services: [] },
    listSchedules: { rows: [schedule('shop'), schedule('other')] },
    listVolumes: { rows: [{ name: 'db', failover: {} }, { name: 'cache' }] },
  };
  const writes: string[] = [];
  const call = async (route: string, { params }: { params?: { name: string } }) => {
    if (!(route in reads)) writes.push(`${route} ${params?.name}`);
    return reads[route] ?? {};
  };

  await stopApplication({ client: { call }, note: () => undefined } as unknown as Cli, 'shop');
  expect(writes).toEqual(['pauseSchedule shop-report', 'removeFailover db', 'removeApplication shop']);
});
