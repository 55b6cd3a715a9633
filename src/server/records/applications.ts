/** Finds an application, its revisions and what it owns. */

import { SkepError } from '../../base/core/errors.ts';
import { didYouMean } from '../../base/core/words.ts';
import type { Application, Revision, Step } from '../../model/application-record.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import type { Route } from '../../model/route.ts';
import { decode } from '../../store/core/codec.ts';
import { revisionKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumesIn } from '../../store/core/volumes.ts';
import type { ApiContext } from '../context.ts';

export function existingApplication(state: ClusterState, name: string): Application {
  const application = state.applications.get(name)?.value;
  if (application !== undefined) return application;
  throw new SkepError('ResourceNotFound', `application "${name}" not found`, {
    hint:
      didYouMean(name, [...state.applications.keys()]) ??
      "list applications with 'skep apps', or create one with 'skep up'",
  });
}

export async function readRevision(
  { bbs }: Pick<ApiContext, 'bbs'>,
  { name, history }: Application,
  number: number,
  signal: AbortSignal,
): Promise<Revision> {
  const key = revisionKey(name, number);
  const [record] = (await bbs.read([key], { signal })).records;
  if (record === undefined) {
    throw new SkepError('ResourceNotFound', `application "${name}" has no revision ${number}`, {
      hint: `available revisions are ${history.map((one) => one.number).join(', ')}: skep history --app ${name}`,
    });
  }
  const decoded = decode('revision', record.value);
  if (decoded.ok) return decoded.value;
  throw new SkepError('Internal', `revision ${number} of ${name} cannot be read: ${decoded.reason}`, {
    hint: 'redeploy the application from its Compose file: skep up',
  });
}

/** Returns undefined if the LRP does not exist, is being removed, or belongs to another application. */
export function ownLrp(state: ClusterState, application: string, guid: ProcessGuid): DesiredLrp | undefined {
  const lrp = state.desired.get(guid)?.value;
  return lrp?.domain === application && lrp.removedAt === undefined ? lrp : undefined;
}

/**
 * A listed route belongs to the application while any target is its service. An unlisted route does only if all targets
 * are.
 */
export function isOwnRoute(route: Route, isListed: boolean, guids: ReadonlySet<string>): boolean {
  const isOwn = ({ guid }: Route['targets'][number]): boolean => guids.has(guid);
  return isListed ? route.targets.some(isOwn) : route.targets.every(isOwn);
}

/** What the hosts that are up report about the application's restore points. */
export const pointSummariesOf = ({ cells }: ClusterState, name: string) =>
  [...cells].flatMap(([host, { value }]) =>
    (value.volumeDisk?.points ?? []).flatMap((summary) =>
      summary.application === name ? { ...summary, host } : [],
    ),
  );

/** Whether a host may keep restore points of the application. One that is down cannot report them. */
export const mayHavePoints = (state: ClusterState, name: string): boolean =>
  volumesIn(state, name).some(({ standby }) => standby) || pointSummariesOf(state, name).length > 0;

export const isApplying = ({ apply }: Application): boolean => apply.endedAt === undefined;

export interface Applying {
  readonly state: ClusterState;
  readonly application: Application;
  readonly revision: Revision;
  readonly now: number;
}

export const guidOf = ({ services }: Application, name: string) =>
  services.find((one) => one.name === name)?.guid;

/** Whether the service is a one-shot service, or another service waits for it to complete. */
export const mustComplete = (
  { services }: Revision,
  step: Step,
  lrp: Pick<DesiredLrp, 'completes'>,
): boolean =>
  lrp.completes === 'must' ||
  services.some(({ dependsOn }) =>
    dependsOn.some((one) => one.service === step.name && one.condition === 'completed'),
  );

export const mustBeHealthy = ({ services }: Revision, step: Step): boolean =>
  services.some(({ dependsOn }) =>
    dependsOn.some((one) => one.service === step.name && one.condition === 'healthy' && !one.optional),
  );
