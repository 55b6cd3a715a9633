/** Finds the workers: Compose services without a port, route or health check, whose work must not be done twice. */

import type { HeldImage } from '../../api/images/image-shapes.ts';
import type { ApplicationService } from '../../model/application.ts';
import type { Revision } from '../../model/application-record.ts';
import { mayBeWorker } from '../../model/compose-service.ts';
import { serviceNames } from '../../model/service.ts';
import { outdatedServer } from '../../store/core/version-gate.ts';
import type { ApiContext } from '../context.ts';
import { ownLrp } from '../records/applications.ts';
import type { ServiceChange } from './compare-services.ts';
import { findServiceImage } from './image-volumes.ts';
import type { Deployed, ResolvedRequest } from './resolve-request.ts';

export interface Workers {
  /** The workers that stop before their replacement starts, by name. */
  readonly alone: ReadonlySet<string>;
  /** The new workers that will not be restarted, if their image is already known. */
  readonly unrestarted: ReadonlySet<string>;
}

/**
 * Disables restarts for new workers without a restart policy. A deployed service keeps its behaviour, because a change
 * would replace its instances and rerun a completed one.
 */
export async function findWorkers(
  context: ApiContext,
  { name: domain, state, application, current }: Deployed,
  { revision, kept }: ResolvedRequest,
  withoutPolicy: readonly string[],
  signal: AbortSignal,
): Promise<{ readonly revision: Revision; readonly workers: Workers }> {
  const [alone, unrestarted] = [new Set<string>(), new Set<string>()];
  // A leader of the previous release would undo the setting in its next deployment from Git.
  const isSupported = outdatedServer(state) === undefined;

  const settle = async (service: ApplicationService): Promise<ApplicationService> => {
    const { name, lrp, update } = service;
    const isRouted = revision.routes.some(({ targets }) => targets.some(({ guid }) => guid === lrp.guid));
    if (isRouted || !mayBeWorker(lrp) || lrp.completes === 'must') return service;

    const isKept = kept.lrps.has(lrp.guid);
    const { found = [] } = isKept ? {} : await findServiceImage(context, revision, service, signal);
    const before = ownLrp(state, domain, lrp.guid) ?? current?.services.find((one) => one.name === name)?.lrp;
    const wasAlone = application?.services.find((one) => one.name === name)?.runsAlone === true;
    const isWorker = isKept ? wasAlone : !servesClients(revision, service, found);
    // `stopFirst` is false only with `order: start-first`.
    if (isWorker && update.stopFirst !== false) alone.add(name);

    const staysStopped = before ? before.noRestart === true : isWorker && isSupported;
    if (isKept || !staysStopped || !withoutPolicy.includes(name)) return service;
    if (before === undefined && found.length > 0) unrestarted.add(name);
    return { ...service, lrp: { ...lrp, completes: 'may', noRestart: true } };
  };

  const services = await Promise.all(revision.services.map(settle));
  return { revision: { ...revision, services }, workers: { alone, unrestarted } };
}

/** Workers often share the web server's image, so its ports only count if something suggests that they are used. */
function servesClients(
  revision: Revision,
  service: ApplicationService,
  images: readonly HeldImage[],
): boolean {
  const { action, entrypoint, healthcheck } = service.lrp;
  if (healthcheck !== undefined && images.some(({ hasHealthcheck }) => hasHealthcheck)) return true;

  const keepsCommand = action.args.length === 0 && entrypoint === undefined;
  return images.some(({ hasPorts }) => hasPorts) && (keepsCommand || isReferredTo(revision, service));
}

function isReferredTo({ services }: Revision, { name, lrp }: ApplicationService): boolean {
  const names = new Set([name, ...serviceNames(lrp)].map((one) => one.toLowerCase()));
  return services.some(({ name: other, dependsOn, lrp: { env, action, entrypoint = [] } }) => {
    const text = [...env.map(({ value }) => value), ...action.args, ...entrypoint].join(' ').toLowerCase();
    const words = [...text.split(/[^\w.-]+/), ...dependsOn.map(({ service }) => service.toLowerCase())];
    return other !== name && words.some((word) => names.has(word));
  });
}

/** Shows both rules in the plan. */
export function withWorkerNotes(change: ServiceChange, { alone, unrestarted }: Workers): ServiceChange {
  const { name, update, next, differences } = change;
  if (update !== undefined && alone.has(name) && next?.instances === 1)
    return { ...change, update: { ...update, noOverlap: true } };
  if (!unrestarted.has(name)) return change;
  return {
    ...change,
    differences: [...differences, { field: 'restart', after: 'no, as the file sets no policy' }],
  };
}
