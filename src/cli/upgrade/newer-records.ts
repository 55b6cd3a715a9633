/** Finds records that only this release can read, which a rollback would break. */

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
    'These routes would be disabled, and clients could spoof forward auth headers on other routes.',
    'Remove these routes, and any other routes to services that trust forward auth headers: skep route rm NAME',
  ],
  [
    'lrps',
    'Services',
    'These services would lose their DNS names, ports and routes, and would not be restarted.',
    "Remove the affected applications with 'skep down NAME', which keeps their volumes, and redeploy them after the rollback.",
    "To remove a service created with 'skep run': skep rm NAME",
    'If the service was last updated with --no-snapshot, updating it again without that flag may make it compatible with the older Skep version.',
  ],
  [
    'tasks',
    'Tasks',
    'The older Skep version would be unable to start, monitor or remove these tasks. Wait for them to finish, then remove them.',
  ],
  [
    'volumes',
    'Volumes',
    'The older Skep version would be unable to back up these volumes or mount them in new instances.',
  ],
  [
    'settings',
    'Settings',
    'The older Skep version would be unable to read any cluster settings. Reset this setting to its default: skep settings requestWaitSeconds=60',
  ],
  ['https', 'HTTPS', 'Certificates would not be renewed. Remove the DNS provider: skep https dns --off'],
  [
    'alerts',
    'Alert channels',
    'These channels would stop receiving alerts and heartbeats. Remove them: skep alert rm NAME',
  ],
  ['sinks', 'Log sinks', 'These sinks would stop receiving logs. Remove them: skep sink rm NAME'],
  ['schedules', 'Schedules', 'These schedules would stop running. Remove them: skep schedule rm NAME'],
  [
    'follows',
    'Followed repositories',
    'New commits would not be deployed. Stop following these repositories: skep app unfollow NAME',
  ],
  [
    'others',
    'Other records',
    'The resources defined by these records would stop working after the rollback.',
  ],
];

const linesOf = (records: NewerRecords): string[] =>
  kinds.flatMap(([kind, title, ...text]) =>
    records[kind].length === 0
      ? []
      : [`${title}: ${records[kind].join(', ')}`, ...text.map((line) => `  ${line}`)],
  );

/** A 0.2.0 server supports only the endpoint without a format parameter. */
const recordsSince = (cli: Cli, version: string): Promise<NewerRecords> =>
  version === '0.2.0'
    ? cli.client.call('listNewerRecords', {}, cli)
    : cli.client.call('listRecordsAfter', { query: { format: formatBefore.get(version) } }, cli);

/** @throws InvalidStateTransition if the release before `version` cannot read all records, unless `isForced` */
export async function refuseNewerRecords(cli: Cli, version: string, isForced: boolean): Promise<void> {
  if (!formatBefore.has(version)) return;
  const records = await recordsSince(cli, version).catch((error: unknown) => {
    // This server has already rolled back.
    if (error instanceof SkepError && error.code === 'ResourceNotFound') return undefined;
    throw error;
  });
  const count = Object.values(records ?? {}).flat().length;
  if (records === undefined || count === 0) return;
  for (const line of linesOf(records)) cli.warn(line);
  if (isForced) return;
  throw new SkepError(
    'InvalidStateTransition',
    `releases before ${version} cannot read ${plural(count, 'record')}`,
    {
      hint: 'follow the steps above, or force the rollback with --anyway',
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
    .summary('list records that an older Skep version cannot read')
    .description('Lists the records in the cluster state that an older Skep version cannot read.')
    .addOption(
      new Option('--before <release>', 'check compatibility with releases older than this version')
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
