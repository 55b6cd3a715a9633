/**
 * Adds, lists and revokes users, and renews their certificates. A user's key is generated on their machine and never
 * leaves it.
 */

import { SkepError } from '../../base/core/errors.ts';
import { type User, userSchema } from '../../model/auth.ts';
import { grantsSchema } from '../../model/grants.ts';
import { limitedRoles, type Role } from '../../model/identity.ts';
import type { CellId } from '../../model/ids.ts';
import type { StoredRecord } from '../../store/bbs.ts';
import { caSetKey, keyOf, revokedKey, userPrefix } from '../../store/core/keys.ts';
import { type Handler, type HandlerInput } from '../context.ts';
import { outerServers } from '../mesh/outer-addresses.ts';
import { put, putEvent, write } from '../write.ts';
import { byOf, issueCertificate, makerOf, personal } from './issue.ts';
import {
  allCertificates,
  assertUnchanged,
  certificateKey,
  expiredKeys,
  listRecords,
  parseUser,
  putJson,
  readCaSet,
  userKey,
} from './records.ts';
import { isOfUser, revocationPuts } from './revoke.ts';

function rolesOf({ role, console, application }: HandlerInput<'addUser'>['body']): Role[] {
  if (application === undefined) return console ? [role, 'console'] : [role];
  if (role !== 'admin' && !console) return [limitedRoles[role]];
  throw new SkepError(
    'InvalidRequest',
    'a user restricted to one application must be an operator or viewer without console access',
    {
      field: console ? 'console' : 'role',
      hint: `remove either ${console ? '--console' : '--role admin'} or --app`,
    },
  );
}

const addUser: Handler<'addUser'> = async (context, { body }, call) => {
  const { name, role, console, application, ttlMs } = body;
  const authorities = await readCaSet(context, call.signal);
  const roles = rolesOf(body);
  const { certificate, record } = await issueCertificate(context, makerOf(context), authorities, {
    name,
    roles,
    application,
    request: body.request,
    by: byOf(call),
    addresses: [],
    lifeMs: ttlMs,
  });
  const now = context.clock.now();
  const user: User = {
    v: 1,
    name,
    role,
    console,
    application,
    createdAt: now,
    createdBy: byOf(call),
    expiresAt: record.notAfter,
    renews: body.renews,
  };
  const old = await allCertificates(context, call.signal);
  const message = `added user ${name}: ${roles.join('+')}${application === undefined ? '' : ` of ${application}`}, certificate ${record.serial}`;
  // A grants record reserves the application's name, so that an application with a shorter name cannot claim its
  // secrets.
  const grantsKeys = application === undefined ? [] : [keyOf('grants', { application })];
  const noGrants = (key: string) =>
    put(key, grantsSchema.parse({ v: 1, application, at: now, by: call.actor }));
  await write(context, call, [userKey(name), caSetKey, ...grantsKeys], ([found, current, grants]) => {
    assertUnchanged(current, authorities);
    const known = parseUser(found);
    if (known !== undefined && known.expiresAt > now) {
      throw new SkepError('ResourceExists', `user ${name} already exists (${known.role})`, {
        field: 'name',
        hint: `choose another name, or revoke the user first: skep user revoke ${name}`,
      });
    }
    const line = putEvent(context, call, { type: 'auth.user', subject: name, message });
    return {
      puts: [
        putJson(userKey(name), user),
        putJson(certificateKey(record.serial), record),
        line,
        ...(grants ? [] : grantsKeys.map(noGrants)),
      ],
      deletes: expiredKeys(old, now),
      result: undefined,
    };
  });
  return personal(
    authorities,
    { certificate, record },
    { servers: outerServers(context.replica.state), renews: body.renews },
  );
};

const listUsers: Handler<'listUsers'> = async (context, _input, call) => {
  const users = await listRecords(context, userPrefix, userSchema, call.signal);
  const certificates = await allCertificates(context, call.signal);
  return {
    rows: users.map((user) => ({
      ...user,
      serials: certificates.filter((one) => isOfUser(one, user.name)).map(({ serial }) => serial),
    })),
  };
};

const revokeUser: Handler<'revokeUser'> = async (context, { params: { name } }, call) => {
  const certificates = (await allCertificates(context, call.signal)).filter((one) => isOfUser(one, name));
  const { revision } = await write(context, call, [userKey(name)], ([record]) => {
    if (record === undefined) {
      throw new SkepError('ResourceNotFound', `user ${name} not found`, {
        hint: "list users with 'skep user ls'",
      });
    }
    const line = putEvent(context, call, {
      type: 'auth.user',
      subject: name,
      message: `revoked user ${name}`,
    });
    return {
      puts: [...revocationPuts(context, call, certificates), line],
      deletes: [userKey(name)],
      result: undefined,
    };
  });
  return { revision };
};

/**
 * Renews a user's certificate with the same name and permissions. The CLI requests this after two thirds of its
 * lifetime, and when the CAs change. Time-limited access is not extended.
 */
const renewUser: Handler<'renewUser'> = async (context, { body }, call) => {
  const { caller } = call;
  const serial = caller?.serial;
  const isHost = caller?.roles.some((role) => role === 'server' || role === 'cell');
  if (caller?.how !== 'certificate' || serial === undefined || isHost === true) {
    throw new SkepError('Unauthenticated', 'renewal requires a user certificate');
  }
  const name = caller.name as CellId;
  const keys = [userKey(name), revokedKey(serial), caSetKey];
  const old = await allCertificates(context, call.signal);
  const held = old.find((one) => one.serial === serial);
  const authorities = await readCaSet(context, call.signal);
  const { records } = await context.bbs.read(keys, { signal: call.signal });
  const user = checked(records, name);
  const now = context.clock.now();
  const end = held?.notAfter ?? user.expiresAt;
  const lifeMs = user.renews === true && held !== undefined ? end - held.issuedAt : end - now;
  const { certificate, record } = await issueCertificate(context, makerOf(context), authorities, {
    name,
    roles: caller.roles,
    application: caller.application,
    request: body.request,
    by: byOf(call),
    addresses: [],
    lifeMs,
  });
  const message = `${name} renewed certificate ${serial}: ${record.serial}`;
  await write(context, call, keys, (found) => {
    const known = checked(found, name);
    assertUnchanged(found[2], authorities);
    const expiresAt = Math.max(known.expiresAt, record.notAfter);
    return {
      puts: [
        putJson(userKey(name), { ...known, expiresAt }),
        putJson(certificateKey(record.serial), record),
        putEvent(context, call, { type: 'auth.certificate', subject: name, message }),
      ],
      deletes: expiredKeys(old, now),
      result: undefined,
    };
  });
  const renews = user.renews === true;
  return personal(
    authorities,
    { certificate, record },
    { servers: outerServers(context.replica.state), renews },
  );
};

/** Returns the user's record, or throws. Hosts and temporary passes (enter.ts) have none. */
function checked([userRecord, revoked]: readonly (StoredRecord | undefined)[], name: string) {
  const user = parseUser(userRecord);
  if (user !== undefined && revoked === undefined) return user;
  throw new SkepError('Unauthorized', `user ${name} does not exist in this cluster or was revoked`, {
    hint: "ask an admin to run 'skep user add NAME --role ROLE --file FILE', then run 'skep ctx add FILE'",
  });
}

export const userHandlers = { addUser, listUsers, revokeUser, renewUser };
