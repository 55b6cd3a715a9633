/** `skep rollback --data` for an application: restores its volumes from their pre-update snapshots. */
import type { ApplicationPlan, ApplicationView } from '../../api/applications/application-shapes.ts';
import type { UndoPlan } from '../../api/volumes/undo-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { RevisionFacts } from '../../model/application-record.ts';
import { defaults } from '../../model/defaults.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { volumeText } from '../../model/volume-use.ts';
import { pointOffer, undoLines } from '../../wording/volumes/undo-text.ts';
import { listLrps } from '../names/lookup.ts';
import { follow } from '../progress/follow.ts';
import type { Cli } from '../session/cli.ts';
import { carryOutUndo } from '../volumes/undo.ts';
import type { DeployHooks } from './apply.ts';

const returned = ({ volumes }: UndoPlan) =>
  volumes.flatMap(({ name, snapshot }) => (snapshot ? [{ name, at: snapshot.at }] : []));
const timeOf = (undo: UndoPlan): number => Math.min(...returned(undo).map(({ at }) => at));

/** Throws if no volume can be rolled back. */
export async function prepareDataRollback(
  cli: Cli,
  view: ApplicationView,
  target: RevisionFacts,
): Promise<DeployHooks & { readonly guids: ProcessGuid[] }> {
  const undos = await undosOf(cli, view, target);
  if (undos.length === 0) {
    throw new SkepError(
      'ResourceNotFound',
      `no volume in ${view.name} has a snapshot from revision ${target.number}`,
      {
        hint:
          (await offerPoint(cli, view, target)) ??
          'snapshots are taken before service updates, and only on XFS or btrfs (to put a host on XFS: skep host storage HOST --size SIZE). Roll back without --data, or restore a backup: skep volume restore --help',
      },
    );
  }
  const names = new Set(undos.flatMap(returned).map(({ name }) => name));
  const kept = view.volumes
    .filter(({ name }) => !names.has(name))
    .map(({ name }) => volumeText({ domain: view.name, name }));
  // The other services that the rollback changes, whose newer versions must not run on the older data.
  const othersOf = ({ services }: ApplicationPlan): ProcessGuid[] =>
    services.flatMap(({ guid, action }) =>
      (action === 'update' || action === 'remove') && !undos.some((undo) => undo.guid === guid) ? [guid] : [],
    );
  return {
    guids: undos.map(({ guid }) => guid),
    isReplanned: true,
    amend: (plan) => ({
      ...plan,
      hasChanges: true,
      warnings: [
        ...plan.warnings,
        ...undos.map((undo) =>
          undoLines(undo, cli.io.clock.now())
            .map((line) => line.trim())
            .join(' '),
        ),
        ...(kept.length === 0
          ? []
          : [`These volumes have no snapshot and will keep their current data: ${kept.join(', ')}`]),
        ...(othersOf(plan).length === 0
          ? []
          : [`These services will stop before the data is rolled back: ${othersOf(plan).join(', ')}`]),
      ],
    }),
    async onConfirmed(plan) {
      cli.warn(
        `If the rollback is interrupted, run it again: skep rollback --app ${view.name} ${target.number} --data`,
      );
      await remove(cli, view.name, othersOf(plan));
      for (const undo of undos) await carryOutUndo(cli, undo);
    },
  };
}

/** Offers the last restore point that the target revision wrote, if there is one. */
async function offerPoint(cli: Cli, { name, history }: ApplicationView, target: RevisionFacts) {
  const { points } = await cli.client.call('listRestorePoints', { params: { name } }, { signal: cli.signal });
  const point = points.find(({ revision, problem }) => revision === target.number && problem === undefined);
  const next = history.findLast(({ number }) => number > target.number);
  return point && next && pointOffer(name, point, next.at);
}

/** Uses reverse dependency order, so that no service writes to data that has already been rolled back. */
async function undosOf(
  cli: Cli,
  { name, services }: ApplicationView,
  { ran }: RevisionFacts,
): Promise<UndoPlan[]> {
  const lrps = await listLrps(cli, name);
  const found: UndoPlan[] = [];
  for (const { name: service, guid, volumes } of services.toReversed()) {
    const to = ran?.definitions.find((one) => one.service === service)?.number;
    const createdAt = lrps.find(({ desired }) => desired.guid === guid)?.desired.createdAt ?? Infinity;
    // A recreated LRP restarts its definition numbering.
    if (ran === undefined || to === undefined || volumes.length === 0 || createdAt > ran.at) continue;
    try {
      const undo = await cli.client.call(
        'planUndo',
        { params: { guid }, query: { to } },
        { signal: cli.signal },
      );
      if (returned(undo).length > 0 && timeOf(undo) >= ran.at) found.push(undo);
    } catch (error) {
      if (
        !(error instanceof SkepError) ||
        (error.code !== 'ResourceNotFound' && error.code !== 'InvalidRequest')
      )
        throw error;
    }
  }
  // A volume shared by two services is rolled back to the earlier snapshot.
  const shares = (a: UndoPlan, b: UndoPlan): boolean =>
    returned(a).some(({ name: one }) => returned(b).some((other) => other.name === one));
  const byTime = found.toSorted((a, b) => timeOf(a) - timeOf(b));
  return found.filter(
    (undo) => !byTime.slice(0, byTime.indexOf(undo)).some((earlier) => shares(earlier, undo)),
  );
}

async function remove(cli: Cli, name: string, guids: readonly ProcessGuid[]): Promise<void> {
  const { client, signal } = cli;
  for (const guid of guids) await client.call('removeLrp', { params: { guid } }, { signal });
  const left = await follow(cli, {
    what: `the removal of ${guids.join(', ')}`,
    howToWatch: `skep apps ${name}`,
    everyMs: 500,
    ask: async () => (await listLrps(cli, name)).find(({ desired }) => guids.includes(desired.guid)),
    isDone: (one, waitedMs) => one === undefined || waitedMs > defaults.stopDeadlineMs,
  });
  if (left === undefined) return;
  throw new SkepError('Timeout', `${left.desired.guid} did not stop, so no data was rolled back`, {
    hint: `skep why ${left.desired.guid}`,
  });
}
