/** `skep history` and `skep rollback` of an application. */

import type { ApplicationView } from '../../api/applications/application-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { someOf } from '../../base/core/text.ts';
import type { RevisionFacts } from '../../model/application-record.ts';
import { previousRevision } from '../../model/previous-revision.ts';
import { followLines } from '../../wording/gitops/follow-text.ts';
import { personOf } from '../../wording/status/event-text.ts';
import { formatAge } from '../core/format.ts';
import type { PolicyFlags } from '../progress/policy-flags.ts';
import { type Cli, printListing } from '../session/cli.ts';
import { planAndApply } from './apply.ts';
import { prepareDataRollback } from './undo.ts';

export async function printRevisions(
  cli: Cli,
  { name, history, state, revision, follow, watchedUntil }: ApplicationView,
): Promise<undefined> {
  const now = cli.io.clock.now();
  const stateOf = ({ number, outcome }: RevisionFacts): string => {
    if (outcome !== 'done') return outcome ?? (watchedUntil === undefined ? 'deploying' : 'monitoring');
    return number !== revision ? '' : state === 'up' ? 'current' : 'down';
  };
  await printListing<RevisionFacts>(cli, {
    columns: [
      { title: 'REVISION', align: 'right', cell: ({ number }) => String(number) },
      { title: 'STATE', cell: stateOf },
      { title: 'BY', cell: ({ by }) => personOf(by) },
      { title: 'AGE', align: 'right', cell: ({ at }) => formatAge(at, now) },
      { title: 'MESSAGE', cell: ({ message }) => message },
      {
        title: 'CHANGES',
        cell: ({ from, changes }) =>
          [...(from === undefined ? [] : [`rollback to ${from}`]), ...changes].join('; '),
      },
      { title: 'WHY', cell: ({ text = '' }) => text },
    ],
    rows: history,
    nameOf: ({ number }) => String(number),
    none: `${name} has no revisions`,
  });
  for (const { text } of follow ? followLines(follow) : []) cli.note(`Git: ${text}`);
  return undefined;
}

/** Flags for single services only. An application sets these in its Compose file. */
const ofLrps = {
  maxParallel: '--max-parallel',
  healthyFor: '--healthy-for',
  watchFor: '--watch-for',
  stopFirst: '--stop-first',
  onFailure: '--on-failure',
} as const;

/**
 * Suggests a single-service rollback, since changing one service creates no application revision. Returns undefined if
 * no service has ever changed.
 */
function oneServiceText({ services }: ApplicationView): string | undefined {
  const changed = services.filter(({ definition = 1 }) => definition > 1).map(({ guid }) => guid);
  if (changed.length === 0) return undefined;
  const which = changed.length === 1 ? changed[0] : `NAME (${someOf(changed, 5)})`;
  return `to roll back the last change to a single service: skep rollback ${which}`;
}

export async function rollBackApplication(
  cli: Cli,
  view: ApplicationView,
  number: number | undefined,
  flags: PolicyFlags & { readonly data?: boolean },
): Promise<number> {
  const { name, history, revision } = view;
  for (const [key, flag] of Object.entries(ofLrps)) {
    if (key in flags)
      throw new SkepError(
        'InvalidRequest',
        `${flag} applies only to a single service. Rolling back application ${name} uses the update policies stored in the revision`,
        { field: flag },
      );
  }
  const target =
    number === undefined ? previousRevision(history) : history.find((one) => one.number === number);
  const ofOne = number === undefined ? oneServiceText(view) : undefined;
  if (target === undefined) {
    const message =
      number === undefined
        ? `${name} has no successful revision before ${history.find((one) => !one.isForTasks)?.number ?? revision}`
        : `${name} has no revision ${number}`;
    const hint = ofOne ?? `to list revisions: skep history --app ${name}`;
    throw new SkepError('ResourceNotFound', message, { hint });
  }
  if (ofOne !== undefined && flags.plan === true) cli.note(`This would roll back all of ${name}; ${ofOne}`);
  const said = target.message === '' ? '' : `, "${target.message}"`;
  cli.note(
    `Revision ${target.number} was created ${formatAge(target.at, cli.io.clock.now())} ago by ${target.by}${said}.`,
  );
  if (target.text !== undefined) cli.warn(`It failed previously: ${target.text}`);
  const hooks = flags.data === true ? await prepareDataRollback(cli, view, target) : undefined;
  const request = { to: target.number, noSnapshot: flags.noSnapshot, dataRollbacks: hooks?.guids };
  return await planAndApply(cli, name, request, flags, hooks);
}
