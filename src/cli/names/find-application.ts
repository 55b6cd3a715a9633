/** Finds an application, distinguishing it from an LRP with the same name. */

import type { ApplicationView } from '../../api/applications/application-shapes.ts';
import { ignoreNotFound, SkepError } from '../../base/core/errors.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { type Command } from '../parsing/command.ts';
import type { Cli } from '../session/cli.ts';

export const findApplication = ({ client, signal }: Cli, name: string): Promise<ApplicationView> =>
  client.call('getApplication', { params: { name } }, { signal });

export const unlessNotFound = <T>(answer: Promise<T>): Promise<T | undefined> => answer.catch(ignoreNotFound);

export const applicationIfAny = (cli: Cli, name: string): Promise<ApplicationView | undefined> =>
  unlessNotFound(findApplication(cli, name));

export interface KindFlags {
  readonly app?: boolean;
  readonly lrp?: boolean;
}

export const withKindFlags = (command: Command): Command =>
  command.option('--app', 'treat NAME as an application').option('--lrp', 'treat NAME as a service');

/** Returns undefined if the name refers to an LRP. Throws if it is ambiguous. */
export async function meantApplication(
  cli: Cli,
  name: string,
  { app, lrp }: KindFlags,
): Promise<ApplicationView | undefined> {
  if (app === true && lrp === true)
    throw new SkepError('InvalidRequest', '--app and --lrp cannot be used together', { field: '--app' });
  if (app === true) return await findApplication(cli, name);
  if (lrp === true || !/^[a-z0-9][a-z0-9_-]{0,62}$/.test(name)) return undefined;
  const application = await applicationIfAny(cli, name);
  if (application === undefined) return undefined;
  const same = await unlessNotFound(
    cli.client.call('getLrp', { params: { guid: name as ProcessGuid } }, { signal: cli.signal }),
  );
  if (same === undefined) return application;
  throw new SkepError('InvalidRequest', `"${name}" matches both an application and a service`, {
    hint: 'add --app for the application, or --lrp for the service',
  });
}
