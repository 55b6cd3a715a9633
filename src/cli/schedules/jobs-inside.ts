/** Warns about jobs running inside instances that a command is about to stop. */

import { allPages } from '../../client/pages.ts';
import { endedJobText } from '../../wording/schedules/schedule-text.ts';
import type { Cli } from '../session/cli.ts';

/** @param isStopped gets the name of an instance, such as `db/0` */
export async function warnOfJobsInside(
  cli: Cli,
  query: { readonly cell?: string },
  isStopped: (instance: string) => boolean = () => true,
): Promise<void> {
  const tasks = await allPages((after) =>
    cli.client.call('listTasks', { query: { ...query, ...(after && { after }) } }, { signal: cli.signal }),
  ).catch(() => []);
  for (const task of tasks) {
    const text = task.inside && isStopped(task.inside.instance) ? endedJobText(task) : undefined;
    if (text !== undefined) cli.warn(`Warning: ${text}`);
  }
}
