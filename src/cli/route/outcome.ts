/** Waits a little for the edge hosts after a change, and says what visitors get now. */
import { certificateText } from '../../api/core/certificate-view.ts';
import type { RouteList } from '../../api/core/edge-routes.ts';
import { edgeProblems, hostsText, settingsOf, targetsText, typedName } from '../../api/core/route-text.ts';
import { pause } from '../../base/clock.ts';
import type { Cli } from '../cli.ts';
import { escapeText } from '../core/escape.ts';

/** The first route starts HAProxy. */
const patienceMs = 8_000;
const lookEveryMs = 200;

export async function settledRoutes({ client, io, signal }: Cli, name?: string): Promise<RouteList> {
  const until = io.clock.monotonic() + patienceMs;
  for (;;) {
    const list = await client.call('listRoutes', { query: { name } }, { signal });
    const waits = list.edge.hosts.some(
      ({ address, problem }) => address !== undefined && problem !== undefined,
    );
    if (!waits || io.clock.monotonic() > until || !(await pause(io.clock, lookEveryMs, signal))) return list;
  }
}

export function warnAll(cli: Cli, lines: readonly string[]): void {
  for (const line of lines) cli.warn(escapeText(line));
}

export async function tellRoute(cli: Cli, name: string): Promise<RouteList['rows'][number] | undefined> {
  const {
    rows: [route],
    edge,
  } = await settledRoutes(cli, name);
  if (route === undefined) return undefined;
  cli.note(escapeText(`${[`${name} leads to ${targetsText(route)}`, ...settingsOf(route)].join('; ')}.`));
  const working = edge.hosts.filter(({ problem }) => problem === undefined);
  warnAll(cli, edgeProblems(edge));
  if (working.length === 0) return route;
  if (route.problem !== undefined) warnAll(cli, [`But ${route.problem}.`]);
  if (route.certificate !== undefined)
    cli.note(escapeText(`Its certificate ${certificateText(route.certificate, cli.io.clock.now())}.`));
  cli.note(
    escapeText(`Edge hosts: ${hostsText(working)}. To check the whole way: skep why ${typedName(name)}`),
  );
  return route;
}
