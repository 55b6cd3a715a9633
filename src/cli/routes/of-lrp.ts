/** `--route` of `skep run` and `skep update`. */

import { SkepError } from '../../base/core/errors.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { parseWhole } from '../core/quantity.ts';
import { type Command } from '../parsing/command.ts';
import { collect } from '../parsing/flags.ts';
import { servicesInForce } from '../progress/in-force.ts';
import type { Cli } from '../session/cli.ts';
import { inFlags } from '../workload-flags/spec-flags.ts';
import { tellRoute, warnAll } from './outcome.ts';

export interface RouteOption {
  readonly route?: readonly string[];
  readonly routePort?: number;
}

export const withRouteOption = (command: Command): Command =>
  command
    .option('--route <name>', 'add a route to the service, such as shop.example.com (repeatable)', collect)
    .option('--route-port <port>', "container port for --route (default: the service's only port)", (text) =>
      parseWhole('--route-port', text, 1, 65_535),
    );

/** Validates the routes and returns their canonical names. Call before making any changes. */
export async function checkRoutes(
  { client, signal }: Cli,
  guid: string,
  { route = [], routePort }: RouteOption,
): Promise<string[]> {
  if (route.length === 0 && routePort !== undefined)
    throw new SkepError('InvalidRequest', '--route-port requires --route');
  const check = async (name: string) =>
    (await inFlags(client.call('checkRoute', { query: { name, guid } }, { signal }))).name;
  return await Promise.all(route.map(check));
}

export async function addRoutes(
  cli: Cli,
  guid: string,
  names: readonly string[],
  port: number | undefined,
): Promise<void> {
  for (const [at, name] of names.entries()) {
    try {
      const body = { name, targets: [{ guid, port }] };
      warnAll(cli, (await cli.client.call('addRoute', { body }, { signal: cli.signal })).notes);
    } catch (error) {
      warnMissing(cli, guid, names.slice(at));
      throw error;
    }
  }
}

/**
 * Adds the routes if `work` succeeds. Otherwise warns that they were not added.
 * @param work resolves to an exit status
 */
export async function thenAddRoutes(
  cli: Cli,
  guid: string,
  names: readonly string[],
  port: number | undefined,
  work: Promise<number>,
): Promise<number> {
  let code: number | undefined;
  try {
    code = await work;
  } finally {
    if (code !== 0) warnMissing(cli, guid, names);
  }
  if (code === 0) await addRoutes(cli, guid, names, port);
  return code;
}

/** Waits for the routes and the LRP's ports and access rules to take effect. Returns the exit status. */
export async function tellReached(
  cli: Cli,
  guid: string,
  routes: readonly string[],
  hasServiceRules: boolean,
): Promise<number> {
  if (cli.signal.aborted) return exitCodes.done;
  const codes = hasServiceRules ? [await servicesInForce(cli, { guid })] : [];
  for (const name of routes) codes.push((await tellRoute(cli, name)).code);
  return Math.max(exitCodes.done, ...codes);
}

const warnMissing = (cli: Cli, guid: string, names: readonly string[]): void =>
  warnAll(
    cli,
    names.map((name) => `The route was not added. To add it later: skep route add ${name} ${guid}`),
  );

/** Returns the route port for a new LRP, or undefined if the image's ports are unknown until an instance runs. */
export function portOfNew(
  declared: readonly number[],
  routePort: number | undefined,
  isAwaited: boolean,
): number | undefined {
  if (routePort !== undefined || declared.length === 1 || (declared.length === 0 && isAwaited))
    return routePort ?? declared[0];
  const why =
    declared.length > 0
      ? `the service exposes multiple ports: ${declared.join(', ')}`
      : "the image's ports are unknown until an instance is running";
  throw new SkepError('InvalidRequest', `--route requires a port because ${why}`, {
    hint: `specify a container port, for example: --route-port ${declared[0] ?? 80}`,
  });
}
