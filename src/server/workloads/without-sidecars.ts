/** Tasks have no sidecars. These checks stop a task based on a service from silently bypassing that service's VPN. */
import { SkepError } from '../../base/core/errors.ts';
import type { Defined } from '../../model/definition.ts';
import type { ClusterState } from '../../store/core/state.ts';

type Work = { readonly sidecars?: Defined['sidecars'] | null };

/** A sidecar needs these privileges to route or filter the other containers' traffic. */
const tunnelOf = ({ sidecars }: Work): string | undefined =>
  sidecars?.find(
    ({ privileged, capAdd = [] }) => privileged || capAdd.includes('NET_ADMIN') || capAdd.includes('ALL'),
  )?.name;

/** @param what such as `the task` */
export function refuseBypass(
  what: string,
  lrp: Work & { readonly guid: string },
  wayOut: { readonly hint: string; readonly field?: string },
): void {
  const tunnel = tunnelOf(lrp);
  if (tunnel === undefined) return;
  const message = `${what} would run without sidecar ${tunnel} of ${lrp.guid}. If that sidecar is a VPN or firewall, traffic would bypass it`;
  throw new SkepError('ResourceConflict', message, wayOut);
}

export function sidecarsLeftOut(
  what: string,
  { guid, sidecars }: Work & { readonly guid: string },
): string[] {
  const names = sidecars?.map(({ name }) => name).join(', ');
  return names
    ? [`${what} runs without the sidecars of ${guid} (${names}), so it cannot reach them on 127.0.0.1`]
    : [];
}

/** Warns about schedules that will fail once the service has a VPN-capable sidecar. */
export function refusedScheduleNotes({ schedules }: ClusterState, guid: string, work: Work): string[] {
  const tunnel = tunnelOf(work);
  if (tunnel === undefined) return [];
  return [...schedules.values()].flatMap(({ value: { name, job } }) =>
    job.kind === 'like' && job.service === guid
      ? `every run of schedule ${name} will fail, because a new container would bypass sidecar ${tunnel}. Run it inside the instance instead: --in ${guid}`
      : [],
  );
}
