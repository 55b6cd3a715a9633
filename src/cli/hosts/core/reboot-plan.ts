/** Orders reboots and formats the reboot plan. */
import type { RebootPlan } from '../../../api/hosts/upkeep-routes.ts';
import { plural } from '../../../base/core/text.ts';
import { formatDuration } from '../../core/format.ts';

export interface Roles {
  readonly servers: readonly string[];
  readonly leader: string | undefined;
  /** The host that runs this command. */
  readonly own: string | undefined;
  /** The host whose reboot is already in progress. */
  readonly begun: string | undefined;
}

/**
 * Cells go before servers because they put no cluster state at risk. The local host goes last, since rebooting it ends
 * the command.
 */
export function rebootOrder<T extends string>(
  hosts: readonly T[],
  { servers, leader, own, begun }: Roles,
): T[] {
  const rank = (host: string): number =>
    host === begun ? 0 : host === own ? 4 : host === leader ? 3 : servers.includes(host) ? 2 : 1;
  return [...new Set(hosts)].sort((a, b) => rank(a) - rank(b) || a.localeCompare(b, 'en', { numeric: true }));
}

export const pauseText = ({ guid, volumes }: RebootPlan['pauses'][number]): string =>
  `${guid} will be down until the host is back, because ${volumes.length === 1 ? 'its volume' : 'its volumes'} ${volumes.join(', ')} ${volumes.length === 1 ? 'is' : 'are'} stored there`;

export const possibleMoves = ({ volumeMoves = [] }: RebootPlan) =>
  volumeMoves.flatMap(({ to, ...move }) => (to === undefined ? [] : { ...move, to }));

/** The plan for `--move-volumes`: only services whose volumes cannot move wait for the host. */
export function withVolumesMoved(plan: RebootPlan): RebootPlan {
  const moved = new Set(possibleMoves(plan).flatMap(({ volumes }) => volumes));
  const notes = (plan.volumeMoves ?? []).map(({ volumes, to, obstacle }) =>
    to === undefined
      ? `${volumes.join(', ')} cannot move: ${obstacle}`
      : `${volumes.join(', ')} will move to ${to} first, with brief downtime for the final sync`,
  );

  return {
    ...plan,
    pauses: plan.pauses.filter(({ volumes }) => !volumes.every((volume) => moved.has(volume))),
    notes: [...notes, ...plan.notes],
  };
}

/** Each host is planned from the current state, which lacks the volumes that earlier steps will move to it. */
export function withRepeatedMoves(plans: readonly RebootPlan[]): RebootPlan[] {
  return plans.map((plan, index) => {
    const arrivals = plans
      .slice(0, index)
      .flatMap(possibleMoves)
      .filter(({ to }) => to === plan.host);
    const notes = arrivals.map(
      ({ volumes }) => `${volumes.join(', ')} will move again, with another brief downtime`,
    );
    return { ...plan, notes: [...plan.notes, ...notes] };
  });
}

export function rebootLines(plans: readonly RebootPlan[], own: string | undefined): string[] {
  return plans.flatMap(
    ({ host, uptimeMs, neededFor, refusal, risks, moves, tasks, pauses, notes }, place) => [
      `${place + 1}. ${host}${uptimeMs === undefined ? '' : `, up for ${formatDuration(uptimeMs)}`}${neededFor === undefined ? '' : ` (required by ${neededFor})`}`,
      ...[
        ...(moves === 0 ? [] : [`${plural(moves, 'instance')} will move to other hosts`]),
        ...(tasks === 0 ? [] : [`the reboot will wait for ${plural(tasks, 'task')} to finish`]),
        ...pauses.map(pauseText),
        ...notes,
        ...(host === own
          ? ["this command is running on that host, so it cannot check the host's health after the reboot"]
          : []),
        ...risks.map(({ text }) => `WARNING: ${text}`),
        ...(refusal === undefined ? [] : [`REFUSED: ${refusal.text}`]),
      ].map((line) => `   ${line}`),
    ],
  );
}
