/** Finishes a network command, exiting 0 only once the change has taken effect on the hosts. */
import type { RouteList } from '../../api/routes/edge-routes.ts';
import { type EdgeChange, edgeLacks, type Lack } from '../../api/status/in-force.ts';
import { SkepError } from '../../base/core/errors.ts';
import { exitCodes } from '../core/exit-codes.ts';
import type { Cli } from '../session/cli.ts';
import { follow } from './follow.ts';

/** Allows time for a busy host. */
export const inForceTimeoutMs = 45_000;
/** Hosts retry every 2 s, and a port may be about to be released. */
const retriesMs = 5_000;
const lookEveryMs = 200;

/** Polls until the change takes effect, a failure persists, or the timeout expires. */
export function pollUntilInForce<T extends { readonly lacks: readonly Lack[] }>(
  cli: Cli,
  howToWatch: string,
  look: () => Promise<T>,
): Promise<T> {
  let failedAt: number | undefined;
  return follow(cli, {
    what: 'the network change',
    howToWatch,
    everyMs: lookEveryMs,
    ask: look,
    isDone({ lacks }, waitedMs) {
      failedAt = lacks.every(({ isUnderWay }) => isUnderWay) ? undefined : (failedAt ?? waitedMs);
      return (
        lacks.length === 0 || waitedMs >= inForceTimeoutMs || waitedMs - (failedAt ?? waitedMs) >= retriesMs
      );
    },
  });
}

/**
 * Reports what has not taken effect and returns the exit status.
 * @param hint the command for checking progress later
 */
export function reportNotInForce(cli: Cli, lacks: readonly Lack[], hint: string): number {
  if (lacks.length === 0) return exitCodes.done;
  const isUnderWay = lacks.every((lack) => lack.isUnderWay);
  cli.warn(`skep: the change was saved, but has not taken effect${isUnderWay ? ' yet' : ''}:`);
  for (const text of new Set(lacks.map((lack) => lack.text))) cli.warn(`  ${text}`);
  const goesOn = `Skep will keep trying. To check progress: ${hint}`;
  for (const text of new Set(lacks.map(({ remedy = goesOn }) => remedy))) cli.warn(`  hint: ${text}`);
  return isUnderWay ? exitCodes.timedOut : exitCodes.partial;
}

export interface SettledEdge extends RouteList {
  readonly lacks: readonly Lack[];
}

/**
 * Waits for the revision seen on the first poll. Later changes, such as certificates for other names, do not delay it.
 * @param changeOf selects what to wait for from the routes matching `query`
 */
export function settleEdge(
  cli: Cli,
  changeOf: (rows: RouteList['rows']) => EdgeChange,
  query: { readonly name?: string } = {},
): Promise<SettledEdge> {
  let since: number | undefined;
  const look = (more: { readonly since?: number }) =>
    cli.client.call('listRoutes', { query: { ...query, ...more } }, { signal: cli.signal });
  return pollUntilInForce(cli, 'skep routes', async () => {
    const list = await look(since === undefined ? {} : { since }).catch((error: unknown) => {
      // During an upgrade, the next server may be an older one.
      if (error instanceof SkepError && error.field === 'since') return look({});
      throw error;
    });
    since ??= list.revision;
    return { ...list, lacks: edgeLacks(list.edge, changeOf(list.rows)) };
  });
}

/** Returns the exit status. */
export const edgeInForce = async (cli: Cli, change: EdgeChange): Promise<number> =>
  reportNotInForce(cli, (await settleEdge(cli, () => change)).lacks, 'skep routes');

/** Waits for the published ports and access rules of one LRP or a whole application. */
export async function settleServices(
  cli: Cli,
  which: { readonly guid: string } | { readonly domain: string },
): Promise<readonly Lack[]> {
  const { lacks } = await pollUntilInForce(cli, 'skep status', async () => {
    const query = { ...which, lacks: 'true', limit: 1 };
    try {
      const list = await cli.client.call('listServices', { query }, { signal: cli.signal });
      return { lacks: list.lacks ?? [] };
    } catch (error) {
      // A 0.1 server supports neither field. The change is saved but cannot be verified.
      if (error instanceof SkepError && (error.field === 'lacks' || error.field === 'guid'))
        return { lacks: [] };
      throw error;
    }
  });
  return lacks;
}

/** Returns the exit status. */
export const servicesInForce = async (cli: Cli, which: { readonly guid: string }): Promise<number> =>
  reportNotInForce(cli, await settleServices(cli, which), 'skep status');
