/** An application is up only when its routes and published ports answer. */
import type { ApplicationPlan } from '../../api/core/application-shapes.ts';
import type { Cli } from '../cli.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { servicesInForce, settleEdge, tellLacks } from '../in-force.ts';
import { applicationIfAny } from './find.ts';

/** Returns the exit status. */
export async function applicationInForce(
  cli: Cli,
  { name, routes: changes }: Pick<ApplicationPlan, 'name' | 'routes'>,
): Promise<number> {
  const addresses = (await applicationIfAny(cli, name))?.addresses ?? [];
  const code = addresses.length + changes.length === 0 ? exitCodes.done : await routesInForce();
  return code === exitCodes.done ? await servicesInForce(cli, { domain: name }) : code;

  async function routesInForce(): Promise<number> {
    const revokes = changes.some(({ action }) => action !== 'create');
    const { lacks } = await settleEdge(cli, (rows) => ({
      routes: rows.filter((route) => addresses.includes(route.name)),
      revokes,
    }));
    return tellLacks(cli, lacks, 'skep routes');
  }
}
