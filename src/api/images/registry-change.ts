/** Applies changes to a registry record, and describes the record. */
import { SkepError } from '../../base/core/errors.ts';
import { hostOfPlace, type Registry } from '../../model/registry.ts';
import type { RegistryChange } from './registry-routes.ts';

/**
 * Throws `InvalidRequest` for an invalid change.
 * @param above the parent registry of a path. Its CA or plain HTTP setting is copied once at login, so later changes
 * cannot expose the password
 */
export function changedRegistry(
  before: Registry | undefined,
  change: Omit<RegistryChange, 'test'>,
  stamp: Pick<Registry, 'host' | 'at' | 'by'>,
  above?: Registry,
): Registry {
  const { host } = stamp;
  const { login, mirrors = before?.mirrors ?? [] } = change;
  if (change.ca && change.plainHttp) {
    throw new SkepError('InvalidRequest', 'a CA cannot be used with plain HTTP', {
      field: 'ca',
    });
  }
  if (mirrors.includes(host)) {
    throw new SkepError('InvalidRequest', `${host} cannot be its own mirror`, { field: 'mirrors' });
  }
  if (hostOfPlace(host) !== host && (mirrors.length > 0 || (login ?? before) === undefined)) {
    throw new SkepError('InvalidRequest', `${host} includes a path, so only credentials can be set for it`, {
      hint: `skep registry set ${hostOfPlace(host)}`,
    });
  }
  const kept = before ?? above;
  const plainHttp = change.plainHttp ?? (!change.ca && kept?.plainHttp === true);
  const ca = plainHttp || change.ca === null ? undefined : (change.ca ?? kept?.ca);
  const trustsMore = plainHttp ? before?.plainHttp !== true : ca !== undefined && ca !== before?.ca;
  // Otherwise a user who does not know the password could weaken the connection and intercept it.
  if (trustsMore && before?.username !== undefined && login === undefined) {
    throw new SkepError(
      'InvalidRequest',
      `${host} has stored credentials, so you must re-enter the password to make this change`,
      {
        field: 'login',
        hint: `skep registry login ${host} ${plainHttp ? '--plain-http' : '--ca FILE'}`,
      },
    );
  }
  const username = login?.username ?? before?.username;
  return { v: 1, ...stamp, username, ca, plainHttp, mirrors: [...new Set(mirrors)] };
}

/** Describes the settings, such as `the credentials for ann, a private CA`. Empty if nothing is set. */
export function registryText({ username, ca, plainHttp, mirrors }: Registry): string {
  return [
    ...(username === undefined ? [] : [`the credentials for ${username}`]),
    ...(ca === undefined ? [] : ['a private CA']),
    ...(plainHttp ? ['plain HTTP'] : []),
    ...mirrors.map((mirror) => `mirror ${mirror}`),
  ].join(', ');
}
