/** The parts of an application as a deployment would leave them. */

import type { Plan } from '../../../api/status/plan-shapes.ts';
import { routeName } from '../../../model/route.ts';
import { newMirror } from '../../../model/volume-mirror.ts';
import { withFailover } from '../../../rules/failover-setting.ts';
import type { DatabasePlan } from '../../failover/mirror/eligibility.ts';
import { withVolumeFailover } from '../failover.ts';
import type { Prepared } from '../prepare.ts';
import { hostsOf, localVolumes, neededServices, type Parts, routesOf } from './parts.ts';

/** @param databases by volume name: those whose protection the deployment sets or changes */
export function plannedParts(
  { state, application, target, services: changes }: Prepared,
  played: Pick<Plan, 'moves' | 'stops'> | undefined,
  databases: ReadonlyMap<string, Pick<DatabasePlan, 'kind'>>,
): Parts {
  const { name } = target;
  const added = application
    ? routesOf(state, application).filter((one) => !application.routes.includes(routeName(one)))
    : [];
  const routes = [...target.routes, ...added];
  const own = changes.flatMap(({ action, next, before }) =>
    action === 'remove' ? [] : (next ?? before ?? []),
  );
  const services = neededServices(state, own, routes).map((lrp) => ({
    lrp,
    hosts: hostsOf(state, lrp, played),
  }));

  const entries = withVolumeFailover(state, target).volumes;
  const volumes = localVolumes(state, services).map(({ volume, entry }) => {
    const setting = entries.find((one) => volume.domain === name && one.name === entry)?.failover;
    const updated = setting === undefined ? volume : withFailover(volume, setting, 0);
    const kind = volume.domain === name ? databases.get(entry)?.kind : undefined;
    const next = kind ? { ...updated, mirror: kind === 'mirror' ? newMirror : undefined } : updated;
    return { volume: next, isPlanned: next !== volume };
  });

  const isRequested =
    Boolean(target.failover) || volumes.some(({ volume }) => volume.domain === name && volume.failover);
  return { name, application, isRequested, isPlan: true, services, volumes, routes };
}
