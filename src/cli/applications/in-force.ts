/** An application is up only once its routes and published ports are serving. */
import type { ApplicationPlan } from '../../api/applications/application-shapes.ts';
import { guardsOthers, type Lack } from '../../api/status/in-force.ts';
import { applicationIfAny } from '../names/find-application.ts';
import { reportNotInForce, settleEdge, settleServices } from '../progress/in-force.ts';
import type { Cli } from '../session/cli.ts';

/** Returns the exit status. */
export async function applicationInForce(
  cli: Cli,
  { name, routes: changes }: Pick<ApplicationPlan, 'name' | 'routes'>,
): Promise<number> {
  const addresses = (await applicationIfAny(cli, name))?.addresses ?? [];
  const ofRoutes = addresses.length + changes.length === 0 ? [] : await settleRoutes();
  const ofServices = await settleServices(cli, { domain: name });
  return reportNotInForce(
    cli,
    [...ofRoutes, ...ofServices],
    ofRoutes.length > 0 ? 'skep routes' : 'skep status',
  );

  async function settleRoutes(): Promise<readonly Lack[]> {
    const revokes = changes.some(({ action }) => action !== 'create');
    const { lacks } = await settleEdge(cli, (rows) => ({
      routes: rows.filter((route) => addresses.includes(route.name)),
      revokes:
        revokes ||
        rows.some((row) => changes.some((one) => one.name === row.name) && guardsOthers(row, rows)),
    }));
    return lacks;
  }
}
