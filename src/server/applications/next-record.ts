/** Builds the application record for a new deployment or a `skep down`. */

import { applicationLimits } from '../../model/application-names.ts';
import type { Application, Apply, RevisionFacts, Step } from '../../model/application-record.ts';
import { routeName } from '../../model/route.ts';
import { secretText } from '../../model/secret-use.ts';
import { isTool } from '../../model/tool.ts';
import { keptForPoints } from '../../rules/restore-points.ts';
import { mayHavePoints } from '../records/applications.ts';
import type { ServiceChange } from './compare-services.ts';
import type { Prepared } from './prepare.ts';

type Author = Pick<Apply, 'id' | 'at' | 'by'>;

const changesMax = 12;
const fieldsMax = 4;

const some = (texts: readonly string[], max: number): string[] =>
  texts.length > max ? [...texts.slice(0, max - 1), `${texts.length - max + 1} more`] : [...texts];

const words = {
  create: 'added',
  remove: 'removed',
  repeat: 'run again',
  update: 'changed',
  keep: 'changed',
} as const;

/** Visible to viewers, so it must not include values. */
function changesOf({ services, routes, schedules, secrets }: Prepared): string[] {
  const ofServices = services.flatMap(({ name, action, differences }) => {
    if (action !== 'update' && action !== 'keep') return `${name} ${words[action]}`;
    return differences.length === 0
      ? []
      : `${name}: ${some(
          differences.map(({ field }) => field),
          fieldsMax,
        ).join(', ')}`;
  });
  return some(
    [
      ...ofServices,
      ...routes.map(({ name, action }) => `route ${name} ${words[action]}`),
      ...schedules.map(
        ({ name, before, after }) => `schedule ${name} ${after ? (before ? 'changed' : 'added') : 'removed'}`,
      ),
      ...secrets.flatMap((one) => (one.change?.isFirst === false ? `${secretText(one)} changed` : [])),
    ],
    changesMax,
  );
}

/** A task's deployment also starts its dependencies. It counts as a real one only if it changes them. */
function isForTasks({ application, services, routes, schedules }: Prepared): boolean {
  const changed = services.filter(
    ({ action, differences }) => (action !== 'keep' && action !== 'repeat') || differences.length > 0,
  );
  const isOnlyTool = ({ before, next }: ServiceChange) => [before, next].every((lrp) => !lrp || isTool(lrp));
  if (routes.length + schedules.length > 0) return false;
  // Without changes, it supersedes an identical deployment that is still in progress.
  const latest = application?.history[0];
  return changed.length > 0
    ? changed.every(isOnlyTool)
    : latest?.isForTasks === true && latest.outcome !== 'done';
}

/**
 * The newest revisions, and the newest that worked, which a rollback needs. Those for tasks are dropped first.
 * @param named the revisions that restore points may name
 */
function kept(history: readonly RevisionFacts[], named: readonly RevisionFacts[]): RevisionFacts[] {
  const byValue = history.toSorted((a, b) => Number(a.isForTasks === true) - Number(b.isForTasks === true));
  const worked = byValue.find(({ outcome }) => outcome === 'done');
  return history
    .filter(
      (one) =>
        byValue.indexOf(one) < applicationLimits.revisions - 1 || one === worked || named.includes(one),
    )
    .map((one) => ({ outcome: 'overtaken', ...one }));
}

export function afterApply(
  prepared: Prepared,
  author: Author &
    Pick<Apply, 'noSnapshot' | 'upgradePostgres' | 'completed' | 'pausedSchedules' | 'preferredHost'>,
  { message, from, commit }: Pick<RevisionFacts, 'message' | 'from' | 'commit'>,
): Application {
  const { state, application, target, services, routes, secrets } = prepared;
  const { at, by } = author;
  const history = application?.history ?? [];
  const step =
    (kind: Step['kind']) =>
    ({ name, action, isFirst }: Pick<Step, 'name' | 'action' | 'isFirst'>): Step => ({
      kind,
      name,
      action,
      state: 'waiting',
      ...(isFirst && { isFirst }),
    });
  const gone = new Set(services.flatMap(({ guid, action }) => (action === 'remove' ? [guid] : [])));
  const owned = new Map(application?.secrets.map((one) => [secretText(one), one]));
  for (const { kind, name, isGiven } of secrets) {
    const text = secretText({ kind, name });
    if (isGiven || owned.has(text)) owned.set(text, { kind, name, revision: target.number });
  }
  // A skipped service has no step, so its health does not affect the deployment's outcome.
  const touched = services.filter(({ guid }) => !prepared.kept.lrps.has(guid));
  return {
    v: 1,
    name: target.name,
    history: [
      {
        number: target.number,
        at,
        by,
        message,
        from,
        commit,
        changes: changesOf(prepared),
        ...(isForTasks(prepared) && { isForTasks: true }),
      },
      ...kept(history, mayHavePoints(state, target.name) ? keptForPoints(history, at) : []),
    ],
    services: [
      ...target.services.map(({ name, lrp, dependsOn }) => ({
        name,
        guid: lrp.guid,
        needs: dependsOn.map(({ service }) => service),
        ...(prepared.workers.alone.has(name) && { runsAlone: true }),
      })),
      ...(application?.services ?? []).filter(({ guid }) => gone.has(guid)),
    ],
    routes: [
      ...target.routes.map(routeName),
      ...routes.flatMap(({ name, action }) => (action === 'remove' ? [name] : [])),
    ],
    secrets: [...owned.values()],
    filled: filledAfter(prepared),
    middlewares: Object.keys(target.middlewares),
    ...(target.failover && { hasFailover: true }),
    ...(target.restorePoints !== undefined && { restorePoints: target.restorePoints }),
    ...(application?.spareHosts && { spareHosts: application.spareHosts }),
    ...(application?.staging && { staging: application.staging }),
    ...(application?.replaced && { replaced: application.replaced }),
    ...(application?.lastDrill && { lastDrill: application.lastDrill }),
    apply: {
      ...author,
      kind: from === undefined ? 'up' : 'rollback',
      steps: [...touched.map(step('service')), ...routes.map(step('route'))],
    },
  };
}

/** An empty directory has no digest, but adding its first files is also a change. */
function filledAfter({ application, target, volumes }: Prepared): Application['filled'] {
  const digests = target.volumes.map(({ name, fill }) => [name, fill?.digest ?? ''] as const);
  const fresh = digests.filter(([name]) =>
    volumes.some((one) => one.name === name && one.action === 'refill'),
  );
  return { ...Object.fromEntries(digests), ...application?.filled, ...Object.fromEntries(fresh) };
}

export function afterDown(application: Application, author: Author, forget: boolean): Application {
  const [newest, ...older] = application.history;
  const removal = { action: 'remove', state: 'waiting' } as const;
  const steps: Step[] = [
    ...application.routes.map((name): Step => ({ kind: 'route', name, ...removal, isFirst: true })),
    ...application.services.toReversed().map(({ name }): Step => ({ kind: 'service', name, ...removal })),
  ];
  return {
    ...application,
    history: [{ outcome: 'overtaken', ...newest }, ...older],
    apply: { ...author, kind: 'down', steps, ...(forget && { forget }) },
  };
}
