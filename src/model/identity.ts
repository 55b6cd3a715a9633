/**
 * Roles and permissions. A certificate, the local socket or a token grants roles, and each endpoint requires one
 * permission. A certificate's name is `skep://CLUSTER/ROLES/NAME` or `skep://CLUSTER/ROLE/NAME/APPLICATION`.
 */
import { z } from 'zod';
import { cellIdSchema } from './ids.ts';

/**
 * `viewer` is read-only. `operator` also manages workloads and hosts. `admin` also manages users, tokens and servers.
 * `console` is separate, because a container shell can read secrets that the API never shows. `server` and `cell` are
 * host roles. `deployer` and `observer` are the application-scoped operator and viewer.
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

/** Roles that can be assigned to users. */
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
  // Servers get read access, since they hold the whole store anyway.
  server: ['server', 'host', 'read'],
  cell: ['cell', 'host'],
  // These have no cluster-wide permissions, so code that is unaware of application scopes denies them.
  deployer: [],
  observer: [],
};

/** Maps a user role to its application-scoped certificate role. */
export const limitedRoles = { viewer: 'observer', operator: 'deployer' } as const;

/** Whether any of the roles grants the permission within its application. */
export const mayDoInApplication = (roles: readonly Role[], right: Right): boolean =>
  (['viewer', 'operator'] as const).some(
    (role) => roles.includes(limitedRoles[role]) && mayDo([role], right),
  );

/** Whether any of the roles grants the permission. */
export function mayDo(roles: readonly Role[], right: Right): boolean {
  return right === 'none' || roles.some((role) => rightsOfRole[role].includes(right));
}

/** Returns the roles that grant the permission, for error messages. */
export function rolesWith(right: Right): readonly Role[] {
  return roles.filter((role) => rightsOfRole[role].includes(right));
}

/** Describes each permission as a verb phrase, for permission errors. */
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
  /** Only set for a `deployer` or `observer`. */
  readonly application?: string | undefined;
}

/** Formats an identity as a URI, such as `skep://skep-1a2b/server+cell/host-a`. */
export const identityUri = ({ clusterId, roles, name, application }: Identity): string =>
  `skep://${clusterId}/${roles.join('+')}/${name}${application === undefined ? '' : `/${application}`}`;

/** Returns undefined for any URI that Skep would not issue. */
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
 * Extracts the identity from a certificate's SANs, in Node's format: `URI:skep://…, IP Address:10.0.0.1`. A certificate
 * with several Skep URIs is ambiguous and has no identity.
 */
export function identityOfNames(alternativeNames: string | undefined): Identity | undefined {
  const uris = (alternativeNames ?? '')
    .split(', ')
    .filter((part) => part.startsWith('URI:skep://'))
    .map((part) => part.slice('URI:'.length));
  return uris.length === 1 ? parseIdentityUri(uris[0] ?? '') : undefined;
}
