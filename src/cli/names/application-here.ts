/** Finds the application in the working directory, for commands that need only its name. */
import { existsSync } from 'node:fs';
import type { ApplicationView } from '../../api/applications/application-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { usualNames } from '../../compose/read/usual-names.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import type { Cli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';
import {
  applicationIfAny,
  findApplication,
  type KindFlags,
  meantApplication,
  unlessNotFound,
} from './find-application.ts';
import { directoriesUp } from './parent-directories.ts';

type Place = Pick<CliProcess, 'io' | 'project'>;

/** Whether flags, variables or the working directory identify an application. Its files may still be unreadable. */
export const namesApplication = ({ io, project }: Place): boolean =>
  project !== undefined ||
  Boolean(io.env['COMPOSE_FILE'] || io.env['COMPOSE_PROJECT_NAME']) ||
  directoriesUp().some((directory) => usualNames.some((name) => existsSync(`${directory}${name}`)));

/** A cheap check that avoids loading the YAML parser in other directories. */
export const mayHaveApplication = (place: Place): boolean => namesApplication(place) || existsSync('.env');

/** Returns the name that `skep up` would use, or undefined if there is no readable Compose file. */
export async function applicationHere(place: Place): Promise<string | undefined> {
  if (!mayHaveApplication(place)) return undefined;
  const { projectNameHere } = await import('../applications/project-files.ts');
  return projectNameHere(place.io.env, place.project);
}

/** Shorthand for the application in the current directory. */
export const here = '.';

/** Throws `InvalidRequest` in a directory without an application. */
export async function requireApplicationHere(cli: Cli, otherwise: string): Promise<string> {
  const name = await applicationHere(cli);
  if (name !== undefined) return name;
  throw new SkepError('InvalidRequest', 'NAME is required', {
    hint: `${otherwise}, or run the command in a directory with a valid Compose file`,
  });
}

/** For a command that takes an LRP or an application. Throws like `requireApplicationHere`. */
export async function serviceOrApplicationHere(
  cli: Cli,
  name: string | undefined,
  flags: KindFlags,
): Promise<ApplicationView | string> {
  if (name !== undefined && name !== here) return (await meantApplication(cli, name, flags)) ?? name;
  const own = await requireApplicationHere(cli, 'specify a service or application');
  return (await meantApplication(cli, own, { ...flags, app: true })) ?? own;
}

/** Returns the application if the arguments refer to one: no name, `.`, or a name that matches no LRP. */
export async function wholeApplication(
  cli: Cli,
  names: readonly string[],
): Promise<ApplicationView | undefined> {
  const [name = here, ...more] = names;
  if (more.length > 0) return undefined;
  if (name === here)
    return await findApplication(cli, await requireApplicationHere(cli, 'specify a service or application'));
  if (!/^[a-z0-9][a-z0-9_-]{0,62}$/.test(name)) return undefined;
  const lrp = await unlessNotFound(cli.client.call('getLrp', { params: { guid: name as ProcessGuid } }, cli));
  return lrp === undefined ? await applicationIfAny(cli, name) : undefined;
}

/**
 * For read-only commands, which accept name prefixes. Falls back to an application only if the name does not match
 * exactly one LRP.
 */
export async function orApplication(cli: Cli, name: string, error: unknown): Promise<string> {
  const isUnclear = error instanceof SkepError && ['InvalidRequest', 'ResourceNotFound'].includes(error.code);
  if (isUnclear && name === here)
    return await requireApplicationHere(cli, 'specify a service or application');
  const application = isUnclear ? await wholeApplication(cli, [name]) : undefined;
  if (application === undefined) throw error;
  return application.name;
}
