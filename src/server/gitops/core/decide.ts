/** Decides whether a commit is deployed, held for approval or rejected. */

import type { ApplicationPlan } from '../../../api/applications/application-shapes.ts';
import { someOf } from '../../../base/core/text.ts';
import type { Application } from '../../../model/application-record.ts';
import type { Follow, Head } from '../../../model/follow.ts';
import { taskCopyName } from '../../../model/tool.ts';

const volumeReasons: Record<ApplicationPlan['volumes'][number]['action'], string | undefined> = {
  create: undefined,
  fill: undefined,
  adopt: 'adopts a Docker volume as volume',
  leave: 'removes the last mount of volume',
  outdated: 'changes the source directory of volume',
  refill: 'replaces the data in volume',
  update: 'changes the standby or backup settings of volume',
};

/** Returns the reasons the plan needs manual approval. */
function reasonsToWait({ services, volumes }: ApplicationPlan): string[] {
  const taskCopies = services.map(({ name }) => taskCopyName(name));
  return [
    ...services.flatMap(
      ({ name, action, deletes, startsWithout, differences, leavesData = [], removesSidecars = [] }) => [
        ...(action === 'remove' && !taskCopies.includes(name) ? [`it removes service ${name}`] : []),
        ...removesSidecars.map((sidecar) => `it removes service ${sidecar}`),
        ...leavesData,
        ...(deletes.length > 0 ? [`it starts ${name} without its data in ${deletes.join(', ')}`] : []),
        // The last run may have been partially applied.
        ...(differences.some(({ before, after }) => after === 'runs again' && before !== 'crashed')
          ? [`it reruns ${name}, whose last run did not complete`]
          : []),
        ...(startsWithout === undefined ? [] : [`it starts ${name} without its data`]),
      ],
    ),
    ...services.flatMap(({ name, mayRepeat }) =>
      mayRepeat === true
        ? `it runs ${name}, which may already have run before the cluster state was restored`
        : [],
    ),
    ...services.flatMap(({ name, changedData }) =>
      changedData === undefined ? [] : `it starts the old version of ${name}, although ${changedData}`,
    ),
    ...volumes.flatMap(({ name, action }) =>
      volumeReasons[action] ? `it ${volumeReasons[action]} ${name}` : [],
    ),
  ];
}

export type CommitDecision =
  | { readonly state: 'applied' | 'applying'; readonly text?: undefined }
  | { readonly state: 'waiting' | 'refused'; readonly text: string; readonly isHarmless?: true };

interface CommitFacts {
  readonly digest: string;
  readonly isRewritten: boolean;
  /** The application is running but has never been deployed from Git. */
  readonly isFirst: boolean;
  /** A sentence for each value or file that would be lost. */
  readonly dropped: readonly string[];
}

export function decideCommit(
  { approval, approvesFirst }: Pick<Follow, 'approval' | 'approvesFirst'>,
  { digest, isRewritten, isFirst, dropped }: CommitFacts,
  plan: ApplicationPlan,
): CommitDecision {
  if (!plan.hasChanges) return { state: 'applied' };
  const unfilled = plan.volumes.find(({ action }) => action === 'fill');
  if (unfilled !== undefined) {
    const text = `new volume ${unfilled.name} must be populated from a directory. Run 'skep up' once from a local clone of the repository, or mount the directory with :ro`;
    return { state: 'refused', text };
  }
  const reasons = [
    ...(isRewritten
      ? ['the commit is not a descendant of the deployed commit, possibly because of a force push']
      : []),
    ...reasonsToWait(plan),
    ...dropped,
  ];
  if (approval?.digest === digest && approval.basis === plan.basis) return { state: 'applying' };
  if (reasons.length > 0) return { state: 'waiting', text: someOf(reasons, 5, ';') };
  if (!isFirst || approvesFirst === true) return { state: 'applying' };
  return {
    state: 'waiting',
    text: 'this is the first commit to be deployed from Git, and would change the running application',
    isHarmless: true,
  };
}

/**
 * Removals and route changes are not rehearsed: they cannot be tested on a copy, and a rehearsal pauses the real
 * services.
 */
export const needsRehearsal = ({ rehearse }: Pick<Follow, 'rehearse'>, plan: ApplicationPlan): boolean =>
  rehearse &&
  (plan.secrets.length > 0 || plan.services.some(({ action }) => action !== 'keep' && action !== 'remove'));

/**
 * A commit that leaves the application unchanged inherits the previous commit's state. Unrelated commits therefore
 * neither revert manual changes nor retry a failure.
 */
export const isNoNews = ({ isDue, head }: Pick<Follow, 'isDue' | 'head'>, digest: string): boolean =>
  !isDue && head?.digest === digest && ['applied', 'failed', 'waiting'].includes(head.state);

/** Returns the outcome of a commit's deployment. `lost` means the leader died before storing it. */
export function outcomeOf(
  { commit, revision }: Head,
  application: Application | undefined,
): { readonly state: 'applying' | 'applied' | 'failed' | 'lost'; readonly text?: string | undefined } {
  const facts = application?.history.find((one) => one.number === revision && one.commit === commit);
  if (facts === undefined) return { state: 'lost' };
  if (facts.outcome === undefined) return { state: 'applying' };
  if (facts.outcome === 'done') return { state: 'applied' };
  return { state: 'failed', text: facts.text ?? 'its deployment was superseded by another command' };
}

export const retryMaxMs = 15 * 60_000;

/**
 * Returns the poll interval, backing off while a failure persists. Early retries are quick because the user may be
 * adding the deploy key.
 */
export function pauseMsOf({ everyMs, failure }: Pick<Follow, 'everyMs' | 'failure'>, now: number): number {
  if (failure === undefined) return everyMs;
  return Math.min(Math.max(Math.min(everyMs, 15_000), (now - failure.since) / 4), retryMaxMs);
}
