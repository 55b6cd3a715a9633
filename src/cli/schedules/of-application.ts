/** Reports how `skep down` affects schedules. */
import { serviceOf } from '../../model/schedule.ts';
import type { Cli } from '../session/cli.ts';

export async function tellLostSchedules(
  cli: Cli,
  application: string,
  guids: readonly string[],
): Promise<void> {
  const { rows } = await cli.client.call('listSchedules', {}, cli);
  const own = rows.filter((one) => one.application === application);
  const left = rows.filter(
    (one) => !own.includes(one) && one.paused === undefined && guids.includes(serviceOf(one.job) ?? ''),
  );
  const names = (some: typeof own): string => some.map(({ name }) => name).join(', ');
  if (own.length > 0)
    cli.note(`The application's schedules and their run history will also be removed: ${names(own)}`);
  if (left.length > 0)
    cli.warn(
      `These schedules depend on the application's services and will fail: ${names(left)}. To pause one: skep schedule pause NAME`,
    );
}
