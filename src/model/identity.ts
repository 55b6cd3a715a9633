/**
 * Who may do what. A certificate, the local socket or a token gives roles, and each route needs one right. The name in
 * a certificate is `skep://CLUSTER/ROLES/NAME`, or `skep://CLUSTER/ROLE/NAME/APPLICATION`.
 */
import { z } from 'zod';
import { cellIdSchema } from './ids.ts';

/**
 * `viewer` sees. `operator` also changes workloads and cells. `admin` also changes users, tokens and servers. `console`
 * is separate, because a shell in a container can read secrets that the API never shows. `server` and `cell` are hosts.
 * `deployer` and `observer` are an operator and a viewer of one application. Older releases refuse both.
 */
export const roles = [
  'viewer',
  'operator',
  'admin',
  'console',
  'server',
  'cell',
  'deployer',
  'observer',
] as const;
export const roleSchema = z.enum(roles);
export type Role = z.infer<typeof roleSchema>;

/** The roles that a person may be given. */
export const userRoles = ['viewer', 'operator', 'admin'] as const satisfies readonly Role[];
export type UserRole = (typeof userRoles)[number];

export const hasHostRole = (roles: readonly Role[]): boolean =>
  roles.includes('cell') || roles.includes('server');

/** `none`: open to callers without a certificate. */
export type Right = 'none' | 'read' | 'change' | 'admin' | 'console' | 'server' | 'cell' | 'host';

const rightsOfRole: Readonly<Record<Role, readonly Right[]>> = {
  viewer: ['read'],
  operator: ['read', 'change'],
  admin: ['read', 'change', 'admin'],
  console: ['console'],
  // A server has the whole store anyway.
  server: ['server', 'host', 'read'],
  cell: ['cell', 'host'],
  // No right counts for the whole cluster, so whatever does not know of applications refuses these two.
  deployer: [],
  observer: [],
};

/** The role in the certificate of a user for one application. */
export const limitedRoles = { viewer: 'observer', operator: 'deployer' } as const;

/** Whether any of the roles has the right for the things of its application. */
export const mayDoInApplication = (roles: readonly Role[], right: Right): boolean =>
  (['viewer', 'operator'] as const).some(
    (role) => roles.includes(limitedRoles[role]) && mayDo([role], right),
  );

/** Whether any of the roles has the right. */
export function mayDo(roles: readonly Role[], right: Right): boolean {
  return right === 'none' || roles.some((role) => rightsOfRole[role].includes(right));
}

/** The roles that have the right, for the text of a refusal. */
export function rolesWith(right: Right): readonly Role[] {
  return roles.filter((role) => rightsOfRole[role].includes(right));
}

/** What each right allows, as it ends the sentence "… may not change workloads or cells". */
export const rightMeanings: Readonly<Record<Right, string>> = {
  none: 'query the version or join the cluster',
  read: 'view the cluster state',
  change: 'change workloads, hosts or settings',
  admin: 'change users, tokens, certificates, members, alert channels or sinks',
  console: 'access containers',
  server: 'act as a server',
  cell: 'act as a worker host',
  host: 'act as a cluster host',
};

export interface Identity {
  readonly clusterId: string;
  readonly roles: readonly Role[];
  readonly name: string;
  /** Of a `deployer` or an `observer`. */
  readonly application?: string | undefined;
}

/** `skep://skep-1a2b/server+cell/host-a`. */
export const identityUri = ({ clusterId, roles, name, application }: Identity): string =>
  `skep://${clusterId}/${roles.join('+')}/${name}${application === undefined ? '' : `/${application}`}`;

/** Undefined for anything that Skep would not write. */
function parseIdentityUri(uri: string): Identity | undefined {
  const match =
    /^skep:\/\/([a-zA-Z0-9._-]{1,128})\/([a-z+]{1,64})\/([a-zA-Z0-9._-]{1,128})(?:\/([a-z0-9_-]{1,63}))?$/.exec(
      uri,
    );
  if (match === null) return undefined;

  const [, clusterId = '', rolesText = '', name = '', application] = match;
  const roles: Role[] = [];
  for (const word of rolesText.split('+')) {
    const role = roleSchema.safeParse(word);
    if (!role.success) return undefined;
    roles.push(role.data);
  }

  const isLimited = roles.includes('deployer') || roles.includes('observer');
  if (isLimited ? application === undefined || roles.length > 1 : application !== undefined) return undefined;
  if (!cellIdSchema.safeParse(name).success) return undefined;
  return { clusterId, roles, name, ...(isLimited && { application }) };
}

/**
 * The identity in the alternative names of a certificate, as Node prints them: `URI:skep://…, IP Address:10.0.0.1`. A
 * certificate with two such names has no identity, because nobody could say which one counts.
 */
export function identityOfNames(alternativeNames: string | undefined): Identity | undefined {
  const uris = (alternativeNames ?? '')
    .split(', ')
    .filter((part) => part.startsWith('URI:skep://'))
    .map((part) => part.slice('URI:'.length));
  return uris.length === 1 ? parseIdentityUri(uris[0] ?? '') : undefined;
}
