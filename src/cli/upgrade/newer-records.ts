/** What a rollback would break: the records that only this release can read. */

import type { NewerRecords } from '../../api/auth/server-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { plural } from '../../base/core/text.ts';
import { formatBefore } from '../../model/capabilities.ts';
import { type Cli, isData, printData, runCli } from '../cli.ts';
import { Command, Option } from '../command.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';

const kinds: readonly (readonly [keyof NewerRecords, title: string, ...text: string[]])[] = [
  [
    'routes',
    'Routes',
    'They would be closed. Clients could send the headers of a login service on other routes.',
    'Remove them, and the other routes of an LRP that trusts such headers: skep route rm NAME',
  ],
  [
    'lrps',
    'LRPs',
    'They would lose their names, ports and routes, and nobody would restart them.',
    'Remove their applications, and bring them up again afterwards. Volumes stay: skep down NAME',
    'For an LRP of skep run: skep rm NAME',
    'If its last update had --no-snapshot, another update without that flag may be enough.',
  ],
  ['tasks', 'Tasks', 'Nobody could start, follow or remove them. Let them end, and remove them.'],
  ['volumes', 'Volumes', 'No new instance could mount them, and they would get no backups.'],
  [
    'settings',
    'Settings',
    'All settings of the cluster would be unreadable. Set the default again: skep settings requestWaitSeconds=60',
  ],
  ['https', 'HTTPS', 'No certificate would be renewed. Remove the provider: skep https dns --off'],
  ['alerts', 'Alert channels', 'They would get no alerts and no heartbeats. Remove them: skep alert rm NAME'],
  ['sinks', 'Sinks', 'They would get no lines. Remove them: skep sink rm NAME'],
  ['schedules', 'Schedules', 'They would start no runs. Remove them: skep schedule rm NAME'],
  [
    'follows',
    'Followed repositories',
    'No commit would be applied. Stop following them: skep app unfollow NAME',
  ],
  ['others', 'Other records', 'What they describe would stop working.'],
];

const linesOf = (records: NewerRecords): string[] =>
  kinds.flatMap(([kind, title, ...text]) =>
    records[kind].length === 0
      ? []
      : [`${title}: ${records[kind].join(', ')}`, ...text.map((line) => `  ${line}`)],
  );

/** A server of 0.2.0 has only the route without a format. */
const recordsSince = (cli: Cli, version: string): Promise<NewerRecords> =>
  version === '0.2.0'
    ? cli.client.call('listNewerRecords', {}, cli)
    : cli.client.call('listRecordsAfter', { query: { format: formatBefore.get(version) } }, cli);

/** @throws InvalidStateTransition when the release before `version` cannot read all records, unless it is forced */
export async function refuseNewerRecords(cli: Cli, version: string, isForced: boolean): Promise<void> {
  if (!formatBefore.has(version)) return;
  const records = await recordsSince(cli, version).catch((error: unknown) => {
    // This server has gone back already.
    if (error instanceof SkepError && error.code === 'ResourceNotFound') return undefined;
    throw error;
  });
  const count = Object.values(records ?? {}).flat().length;
  if (records === undefined || count === 0) return;
  for (const line of linesOf(records)) cli.warn(line);
  if (isForced) return;
  throw new SkepError(
    'InvalidStateTransition',
    `a release before ${version} cannot read ${plural(count, 'record')}`,
    {
      hint: 'do what is said above, or roll back anyway: --anyway',
    },
  );
}

const manual = `
The output describes how a rollback would affect each record, and is empty if there are
none. This command is read-only.

Example:
  $ skep debug newer --before 0.3.0`;

export function debugNewerCommand(host: Host): Command {
  const command = new Command('newer')
    .summary('list records that an older release cannot read')
    .description('Lists the records that an older release cannot read.')
    .addOption(
      new Option('--before <release>', 'check against releases older than this one')
        .choices([...formatBefore.keys()])
        .default('0.2.0'),
    )
    .details(manual)
    .action(({ before }: { before: string }) =>
      runCli(host, command, async (cli) => {
        const records = await recordsSince(cli, before);
        if (isData(cli)) await printData(cli, records);
        else for (const line of linesOf(records)) cli.print(line);
        return 0;
      }),
    );
  return withGlobals(command);
}
