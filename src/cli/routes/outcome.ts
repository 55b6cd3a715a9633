/** Waits for the edge hosts after a change and reports the result. */

import { certificateText } from '../../api/routes/certificate-view.ts';
import type { RouteList } from '../../api/routes/edge-routes.ts';
import {
  edgeProblems,
  hostsText,
  settingsOf,
  targetsText,
  typedName,
} from '../../wording/routes/route-text.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { reportNotInForce, type SettledEdge, settleEdge } from '../progress/in-force.ts';
import type { Cli } from '../session/cli.ts';

export function warnAll(cli: Cli, lines: readonly string[]): void {
  for (const line of lines) cli.warn(line);
}

/** Reports problems unrelated to the change as warnings. Returns the exit status. */
export function tellEdge(cli: Cli, { edge, lacks }: SettledEdge): number {
  if (lacks.length === 0) warnAll(cli, edgeProblems(edge));
  return reportNotInForce(cli, lacks, 'skep routes');
}

/** @param revokes the route already existed, so the change may revoke access */
export async function tellRoute(
  cli: Cli,
  name: string,
  revokes = false,
): Promise<{ readonly code: number; readonly route: RouteList['rows'][number] | undefined }> {
  const settled = await settleEdge(cli, (routes) => ({ routes, revokes }), { name });
  const [route] = settled.rows;
  if (route !== undefined && settled.lacks.length === 0)
    cli.note(`${[`${name} routes to ${targetsText(route)}`, ...settingsOf(route)].join('; ')}.`);
  const code = tellEdge(cli, settled);
  const working = settled.edge.hosts.filter(
    ({ state, problem }) => state === 'current' || problem === undefined,
  );
  if (route === undefined || code !== exitCodes.done || working.length === 0) return { code, route };
  if (route.problem !== undefined) warnAll(cli, [`Warning: ${route.problem}.`]);
  if (route.certificate !== undefined)
    cli.note(`Its certificate ${certificateText(route.certificate, cli.io.clock.now())}.`);
  cli.note(`Edge hosts: ${hostsText(working)}. To check the route end to end: skep why ${typedName(name)}`);
  return { code, route };
}
