/** `skep history`: lists the definitions of an LRP, or the revisions of an application. */

import type { LrpView } from '../../api/endpoints.ts';
import type { DefinitionView } from '../../api/updates/rollout-routes.ts';
import { containersOf } from '../../model/sidecar-use.ts';
import { printRevisions } from '../applications/revisions.ts';
import { formatAge } from '../core/format.ts';
import { updateWord } from '../core/rows.ts';
import type { Column } from '../core/table.ts';
import { serviceOrApplicationHere } from '../names/application-here.ts';
import { type KindFlags, withKindFlags } from '../names/find-application.ts';
import { Command } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { printListing, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';
import { readHistory } from './definitions.ts';

const manual = `
Each service update creates a numbered version, and Skep keeps the last 20. RUNS is the
number of instances currently using it, and MESSAGE comes from 'skep update --message'.

Each 'skep up' that changes an application creates a revision, and Skep keeps the last 10.

Examples:
  $ skep history web
  $ skep history --app shop
  $ skep diff web 7
  $ skep rollback web 6`;

export function historyCommand(host: CliProcess): Command {
  const command = new Command('history')
    .description('Lists the versions of a service or the revisions of an application, newest first.')
    .argument('[name]', 'service or application (default: the application in the current directory)');
  withKindFlags(command)
    .details(manual)
    .action((typed: string | undefined, flags: KindFlags) =>
      runCli(host, command, async (cli) => {
        const name = await serviceOrApplicationHere(cli, typed, flags);
        if (typeof name !== 'string') return await printRevisions(cli, name);
        const { lrp, definitions } = await readHistory(cli, name);
        await printListing(cli, {
          columns: columnsOf(lrp, cli.io.clock.now()),
          rows: definitions,
          nameOf: ({ number }) => String(number),
          none: `${lrp.desired.guid} has no versions`,
        });
        return undefined;
      }),
    );
  return withGlobals(command);
}

const columnsOf = (lrp: LrpView, now: number): Column<DefinitionView>[] => [
  { title: 'NUMBER', align: 'right', cell: ({ number }) => String(number) },
  { title: 'STATE', cell: (definition) => stateOf(lrp, definition) },
  { title: 'RUNS', align: 'right', cell: ({ instances }) => String(instances) },
  {
    title: 'IMAGE',
    cell: (one) =>
      containersOf<{ image: string }>(one)
        .map(({ image }) => image)
        .join(' +'),
  },
  { title: 'DIGEST', wideOnly: true, cell: ({ imageDigest }) => imageDigest ?? '' },
  { title: 'BY', cell: ({ by }) => by },
  { title: 'AGE', align: 'right', cell: ({ at }) => formatAge(at, now) },
  { title: 'MESSAGE', cell: ({ message }) => message },
  { title: 'WHY', cell: ({ failed }) => failed?.text ?? '' },
];

function stateOf({ rollout }: LrpView, { number, isWanted, failed }: DefinitionView): string {
  if (rollout?.phase === 'watching') {
    if (number === rollout.to) return 'monitoring';
  } else if (rollout?.to !== undefined && rollout.endedAt === undefined) {
    const isReturning = rollout.phase === 'returning';
    if (number === rollout.from) return isReturning ? 'restoring' : 'being replaced';
    if (number === rollout.to && !isReturning) return updateWord(rollout.phase);
  }
  if (isWanted) return 'current';
  return failed === undefined ? '' : 'failed';
}
