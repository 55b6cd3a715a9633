/** The images of the sidecars of an application. A revision has their digests in its services. */
import type { ApplicationSpec } from '../../model/application.ts';
import type { Defined } from '../../model/definition.ts';
import type { ApiContext } from '../context.ts';
import { pinSidecars, sidecarNotes } from '../images/sidecars.ts';
import type { ServiceChange } from './compare-services.ts';
import type { Kept } from './kept.ts';

/** @param last by LRP: what runs, or ran last */
export async function withSidecarDigests(
  context: ApiContext,
  spec: ApplicationSpec,
  { last, kept, pull }: { last: ReadonlyMap<string, Defined>; kept: Kept; pull: boolean },
  signal: AbortSignal,
): Promise<ApplicationSpec> {
  const services = spec.services.map(async (service) => {
    const { lrp } = service;
    if (kept.lrps.has(lrp.guid)) return service;
    const pinned = await pinSidecars(context, last.get(lrp.guid), lrp, signal, !pull);
    return { ...service, lrp: { ...lrp, ...pinned } };
  });
  return { ...spec, services: await Promise.all(services) };
}

export const sidecarWarnings = (context: ApiContext, services: readonly ServiceChange[]): string[] =>
  services.flatMap(({ guid, action, update, next }) =>
    action === 'create' || update ? sidecarNotes(context, guid, next) : [],
  );
