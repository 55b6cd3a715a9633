/**
 * Authorization checks and their errors, which run before anything else. paths.ts lists the right that each route
 * requires.
 */
import { SkepError } from '../base/core/errors.ts';
import {
  mayDo,
  mayDoInApplication,
  type Right,
  type Role,
  rightMeanings,
  rolesWith,
  userRoles,
} from '../model/identity.ts';
import type { StreamQuery } from './cells/stream-query.ts';

/** Read-only streams require fewer rights than those that access a container. */
export const streamRights: { readonly [K in StreamQuery['kind']]: Right } = {
  logs: 'read',
  stats: 'read',
  consoles: 'read',
  doctor: 'read',
  exec: 'console',
  attach: 'console',
  console: 'console',
  copyIn: 'console',
  copyOut: 'console',
  forward: 'console',
  upgrade: 'admin',
};

/** The authenticated identity behind a request. */
export interface Caller {
  /** The ID of the request that opened the WebSocket. */
  readonly requestId?: string | undefined;
  /** The caller's name, such as `alice`, `host-a` or `uid 0`. Without TLS, the caller's address. */
  readonly name: string;
  readonly roles: readonly Role[];
  /** If set, the caller is restricted to this application's resources. */
  readonly application?: string | undefined;
  /** `open`: TLS is disabled, so anyone who can connect has full access. */
  readonly how: 'certificate' | 'socket' | 'open' | 'nothing';
  /** Serial number of the certificate. */
  readonly serial?: string | undefined;
  /** The caller's IP address, such as `10.0.0.5`. Undefined on the local socket. */
  readonly address: string | undefined;
  /** The name for the event log. */
  readonly actor: string;
  /** Why the certificate or the ticket is not accepted. */
  readonly refusal?: string | undefined;
  /**
   * Set if the caller presented an expired certificate. TLS proves possession of the key; the other fields are
   * unverified.
   */
  readonly expired?:
    | { readonly name: string; readonly isHost: boolean; readonly keyHash: string }
    | undefined;
  /** Why the host is no longer a server, despite its server certificate. */
  readonly lost?: string | undefined;
}

const howToBeKnown =
  "use a context ('skep ctx ls'), or run on a server as root or a member of the skep group; " +
  "to create a context, run 'skep user add' on a server";

const howToRenew = ({ name, isHost }: NonNullable<Caller['expired']>): string =>
  isHost
    ? `the host's agent requests a new certificate automatically. If that fails, run: skep host add root@${name}`
    : `if you have SSH access to a server, get a new certificate with 'skep host add root@SERVER'. Otherwise, ask an admin to run: skep user add ${name} --role ROLE --file FILE`;

export const may = ({ how, roles }: Caller, right: Right): boolean =>
  right === 'none' || how === 'open' || mayDo(roles, right);

/** Whether the caller may see environment variable values. Internal server calls have no caller. */
export const seesValues = (caller: Caller | undefined): boolean =>
  caller === undefined || may(caller, 'change') || mayDoInApplication(caller.roles, 'change');

/** Throws `Unauthenticated` if the caller is unknown, and `Unauthorized` if they lack the right. */
export function authorize(caller: Caller, right: Right): void {
  if (may(caller, right)) return;
  if (caller.how === 'nothing') {
    const why = caller.refusal ?? 'a cluster certificate is required, but none was provided';
    throw new SkepError('Unauthenticated', why, {
      hint: caller.expired ? howToRenew(caller.expired) : howToBeKnown,
    });
  }
  if (caller.application !== undefined) throw closedTo(caller);
  if (caller.lost !== undefined && rolesWith(right).includes('server')) {
    throw new SkepError('Unauthorized', caller.lost, { field: 'server', hint: serverAgain(caller.name) });
  }
  const has = caller.roles.length === 0 ? 'no role' : caller.roles.join('+');
  const message = `${caller.name} (${has}) is not allowed to ${rightMeanings[right]}`;
  throw new SkepError('Unauthorized', message, { hint: hintFor(right) });
}

/** Like `authorize`, for handlers that restrict application users to their own application. */
export function authorizeLimited(caller: Caller, right: Right): void {
  if (!mayDoInApplication(caller.roles, right)) authorize(caller, right);
}

/** The error is the same for every request, so it does not reveal whether a resource exists. */
export function closedTo({
  name,
  roles,
  application,
}: Pick<Caller, 'name' | 'roles' | 'application'>): SkepError {
  const mayApply = roles.includes('deployer');
  const what = mayApply
    ? 'plan, rehearse, deploy and roll back this application, push its images, and view its state and logs'
    : "view this application's state and logs";
  const more = mayApply
    ? 'To access other applications or commands, use a different Skep user'
    : `To plan or deploy it, ask an admin to run: skep user add NAME --app ${application} --role operator`;
  return new SkepError('Unauthorized', `${name} is restricted to ${application}, and can only ${what}`, {
    hint: `view the application with 'skep apps ${application}'. ${more}`,
  });
}

/** The hint for making a removed server a server again. */
export const serverAgain = (name: string): string =>
  `to make this host a server again, run 'skep server add ${name}' on a server. If it is a server-only host, run 'skep cert revoke ${name}', then rejoin with a new token`;

function hintFor(right: Right): string {
  const people = rolesWith(right).filter((role) => (userRoles as readonly Role[]).includes(role));
  const enough = (people.length > 0 ? people : rolesWith(right)).join(' or ');
  if (right === 'console')
    return "required role: console; an admin can grant it with 'skep user add NAME --console'";
  if (right === 'host' || right === 'server' || right === 'cell')
    return `this requires a ${enough} certificate`;
  return `required role: ${enough}; an admin can grant it with 'skep user add NAME --role ROLE'`;
}

/**
 * Whether the caller may open a shell on a host. This needs `admin` and `console`. Without TLS it is possible only on
 * the machine of the server itself.
 */
export function mayEnterHost({ how, roles, address }: Caller): boolean {
  if (how === 'open') return isThisMachine(address);
  return mayDo(roles, 'admin') && mayDo(roles, 'console');
}

/** Throws when the caller may not open a shell on a host. */
export function authorizeHostShell(caller: Caller): void {
  if (mayEnterHost(caller)) return;
  if (caller.how === 'open') {
    throw new SkepError(
      'Unauthorized',
      `${caller.name} is not allowed to open a host shell in an insecure cluster`,
      {
        hint: 'users cannot be authenticated without TLS, so run this command directly on a server',
      },
    );
  }
  if (caller.how === 'nothing') authorize(caller, 'console');
  const has = caller.roles.length === 0 ? 'no role' : caller.roles.join('+');
  throw new SkepError('Unauthorized', `${caller.name} (${has}) is not allowed to open a host shell`, {
    hint: "required roles: admin and console; an admin can grant them with 'skep user add NAME --role admin --console'",
  });
}

function isThisMachine(address: string | undefined): boolean {
  return address === undefined || address === '::1' || /^(::ffff:)?127\./.test(address);
}

/** Throws `Unauthorized` unless the caller is that cell. */
export function authorizeCell(caller: Caller, cellId: string): void {
  if (caller.how === 'open') return;
  authorize(caller, 'cell');
  if (caller.name === cellId) return;
  const message = `the certificate of ${caller.name} is valid for host ${caller.name}, not ${cellId}`;
  throw new SkepError('Unauthorized', message, {
    field: 'cell',
    hint: `a host's name must match its certificate: set "name: ${caller.name}", or rejoin under the new name`,
  });
}
