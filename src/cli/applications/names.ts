/** Interprets the arguments of `skep up` as an application, its services, or both. */

import { SkepError } from '../../base/core/errors.ts';
import { didYouMean } from '../../base/core/words.ts';
import type { Reading } from '../../compose/read/reading.ts';
import { type ApplicationSpec, withNeeded } from '../../model/application.ts';
import { serviceNamesOf } from '../../model/application-names.ts';
import { unlessNotFound } from '../names/find-application.ts';
import type { Cli } from '../session/cli.ts';

export interface Meant {
  /** The application name. Defaults to the name from the files. */
  readonly name?: string | undefined;
  readonly services: readonly string[];
  /** An explanation for users who may have meant a service. */
  readonly remark?: string;
}

/**
 * The first name is a service only if the directory's application is running and no application has that name.
 * @param reading the directory's project under its default name
 */
export async function meantBy(
  { client, signal }: Pick<Cli, 'client' | 'signal'>,
  { project, inactive }: Reading,
  name: string,
  services: readonly string[],
): Promise<Meant> {
  const { rows = [] } = (await unlessNotFound(client.call('listApplications', {}, { signal }))) ?? {};
  if (name === project.name || rows.some((one) => one.name === name.toLowerCase())) return { name, services };
  const runs = rows.some(
    ({ name, state }) => name === project.name && state !== 'down' && state !== 'stopping',
  );
  const isService = Object.hasOwn(project.services, name) || inactive.includes(name);
  if (runs && isService) return { services: [name, ...services] };
  if (!runs && !isService) return { name, services };
  const why = isService
    ? `because ${project.name} is not running. To deploy only the service: skep up ${project.name} ${name}`
    : `alongside ${project.name}, because the file has no service with that name`;
  return {
    name,
    services,
    remark: `${name} is treated as the name of a new application containing all services, ${why}`,
  };
}

/** Directory names are normalised, but an invalid typed name may be a mistake, such as a file name without -f. */
export function refuseOddName(name: string | undefined): void {
  if (name === undefined || /^[a-z\d][\w-]*$/i.test(name)) return;
  throw new SkepError('InvalidRequest', `invalid application name ${JSON.stringify(name)}`, {
    hint: /\.(ya?ml|json)$/i.test(name)
      ? `to specify a file: skep up -f ${name}`
      : 'use letters, digits, "_" and "-", starting with a letter or digit',
  });
}

/** The named services, and those that they depend on. */
export function chosenServices(
  { name, services }: ApplicationSpec,
  typed: readonly string[],
  withDeps = true,
) {
  const names = services.flatMap(serviceNamesOf);
  const unknown = typed.find((one) => !names.includes(one));
  const meant = services.filter((one) => serviceNamesOf(one).some((own) => typed.includes(own)));
  if (unknown === undefined && !withDeps) return meant;
  if (unknown === undefined)
    return withNeeded(
      services,
      meant.map((one) => one.name),
    );
  throw new SkepError(
    'InvalidRequest',
    `${name} has no deployable service named ${JSON.stringify(unknown)}`,
    {
      hint: didYouMean(unknown, names) ?? `available services: ${names.join(', ')}`,
    },
  );
}
