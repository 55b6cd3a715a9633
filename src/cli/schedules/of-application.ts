/** What `skep down` does to schedules. */
import { serviceOf } from '../../model/schedule.ts';
import type { Cli } from '../cli.ts';

export async function tellLostSchedules(
  cli: Cli,
  application: string,
  guids: readonly string[],
): Promise<void> {
  // An older server has none.
  const { rows } = await cli.client.call('listSchedules', {}, cli).catch(() => ({ rows: [] }));
  const own = rows.filter((one) => one.application === application);
  const left = rows.filter(
    (one) => !own.includes(one) && one.paused === undefined && guids.includes(serviceOf(one.job) ?? ''),
  );
  const names = (some: typeof own): string => some.map(({ name }) => name).join(', ');
  if (own.length > 0) cli.note(`Its schedules go too, with their results: ${names(own)}`);
  if (left.length > 0)
    cli.warn(
      `Other schedules will fail without its services: ${names(left)}. To stop one: skep schedule pause NAME`,
    );
}
