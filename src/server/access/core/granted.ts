/** Checks an application's needs against its grants and rejects those not covered. */

import { SkepError } from '../../../base/core/errors.ts';
import { shellWord } from '../../../base/core/text.ts';
import type { GrantKind, GrantLists } from '../../../model/grants.ts';
import { coversPath, grantedPath, isWithin } from '../../../model/host-mounts.ts';
import { fullImageName, repositoryOf } from '../../../model/image-name.ts';
import { grantFlags } from '../../../wording/auth/grant-flags.ts';

export interface Need {
  readonly kind: GrantKind;
  readonly name: string;
}

const fitsPattern = (name: string, grant: string): boolean =>
  grant.endsWith('*') ? name.startsWith(grant.slice(0, -1)) : name === grant;

const special: { readonly [K in GrantKind]?: (name: string, grant: string) => boolean } = {
  hosts: (name, grant) => name === grant || (grant.startsWith('*.') && name.endsWith(grant.slice(1))),
  ports(name, grant) {
    const [from = 0, to = from] = grant.split('-').map(Number);
    return Number(name) >= from && Number(name) <= to;
  },
  // Reject `..`, because volume driver options can contain arbitrary paths.
  hostFolders: (name, grant) =>
    !grantedPath(name).source.split('/').includes('..') && coversPath(grantedPath(grant), grantedPath(name)),
  images: (name, grant) =>
    fitsPattern(name, grant) ||
    fullImageName(name) === fullImageName(grant) ||
    repositoryOf(name) === `${repositoryOf(grant)}${/:[^/]*$|@/.test(grant) ? ':' : ''}`,
  registries: (name, grant) => fitsPattern(name, grant) || isWithin(name, grant),
};

export const isGranted = (grants: GrantLists | undefined, { kind, name }: Need): boolean =>
  grants?.[kind].some((grant) => (special[kind] ?? fitsPattern)(name, grant)) === true;

const namedMax = 8;

/** The error only echoes the caller's input, so it reveals nothing about other applications. */
export function refuseUngranted(
  application: string,
  grants: GrantLists | undefined,
  needs: readonly Need[],
): void {
  const lacking = needs.filter((need) => !isGranted(grants, need));
  const distinct = [...new Map(lacking.map((need) => [`${need.kind} ${need.name}`, need])).values()];
  if (distinct.length === 0) return;
  const named = distinct.slice(0, namedMax);
  const what = named.map(({ kind, name }) => `${grantFlags[kind].noun} ${name}`).join(', ');
  const more = distinct.length > namedMax ? `, and ${distinct.length - namedMax} more` : '';
  const flags = named.map(({ kind, name }) => `--${grantFlags[kind].flag} ${shellWord(name)}`).join(' ');
  throw new SkepError(
    'Unauthorized',
    `users restricted to application ${application} have not been granted ${what}${more}`,
    {
      hint: `remove that setting, or ask an admin to run: skep user grant ${application} ${flags}`,
    },
  );
}
