/** Finds records that only this release can read, which a rollback would break. */

import type { NewerRecords } from '../../api/auth/server-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { plural } from '../../base/core/text.ts';
import { currentRelease, previousFormat } from '../../model/release.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';

const kinds: readonly (readonly [keyof NewerRecords, title: string, ...text: string[]])[] = [
  [
    'lrps',
    'Services',
    'These services would lose their DNS names, ports and routes, and would not be restarted.',
    "Remove the affected applications with 'skep down NAME', which keeps their volumes, and redeploy them after the rollback.",
    "To remove a service created with 'skep run': skep rm NAME",
  ],
  [
    'volumes',
    'Volumes',
    'The previous release would be unable to back up these volumes or mount them in new instances.',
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

const fetchNewerRecords = (cli: Cli): Promise<NewerRecords> =>
  cli.client.call('listNewerRecords', { query: { format: previousFormat } }, cli);

/** @throws InvalidStateTransition if the release before `version` cannot read all records, unless `isForced` */
export async function refuseNewerRecords(cli: Cli, version: string, isForced: boolean): Promise<void> {
  if (!version.startsWith(`${currentRelease}.`)) return;
  const records = await fetchNewerRecords(cli);
  const count = Object.values(records).flat().length;
  if (count === 0) return;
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
  $ skep debug newer`;

export function debugNewerCommand(host: CliProcess): Command {
  const command = new Command('newer')
    .summary('list records that the previous release cannot read')
    .description('Lists the records in the cluster state that the previous release cannot read.')
    .details(manual)
    .action(() =>
      runCli(host, command, async (cli) => {
        const records = await fetchNewerRecords(cli);
        if (isMachineOutput(cli)) await printData(cli, records);
        else for (const line of linesOf(records)) cli.print(line);
        return 0;
      }),
    );
  return withGlobals(command);
}
