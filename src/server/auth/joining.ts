/**
 * The server side of joining: issues host certificates for a join token, and renews them later. See api/auth/joining.ts
 * for the protocol and the admission rules.
 */

import type { IssuedHost } from '../../api/auth/auth-shapes.ts';
import { admit, checkRenewal, FailedJoins, renewalOf, rolesFor } from '../../api/auth/joining.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { CellId } from '../../model/ids.ts';
import { currentRelease } from '../../model/release.ts';
import type { StoredRecord } from '../../store/bbs.ts';
import { caSetKey, keyOf, revokedKey } from '../../store/core/keys.ts';
import { isUpgraded } from '../../store/core/version-gate.ts';
import type { ApiContext, Call, Handler, HandlerInput } from '../context.ts';
import { meshTurn, placeInMesh } from '../mesh/admit.ts';
import { meshListOf } from '../mesh/reports.ts';
import { decodeRecord, put, putEvent, write } from '../write.ts';
import { byOf, issueHost, makerOf } from './issue.ts';
import { replacedPuts } from './leave.ts';
import {
  allCertificates,
  assertUnchanged,
  expiredKeys,
  hostKey,
  parseHost,
  parseToken,
  putJson,
  readCaSet,
  recordPuts,
  tokenKey,
} from './records.ts';
import { hasSecret } from './tokens.ts';

type JoinBody = HandlerInput<'join'>['body'];

const failedJoins = new WeakMap<object, FailedJoins>();

const join: Handler<'join'> = async (context, { body }, call) => {
  makerOf(context);
  const failed = failedJoins.get(context.bbs) ?? new FailedJoins();
  failedJoins.set(context.bbs, failed);
  const from = call.caller?.address ?? 'unix socket';
  failed.check(from, context.clock.monotonic());
  // Logs the token as the actor, since nothing else is known about the caller.
  const byToken: Call = { ...call, actor: `token ${body.tokenId.slice(0, 16)} from ${from}` };
  try {
    return await letIn(context, body, byToken);
  } catch (error) {
    if (error instanceof SkepError && !error.retryable) {
      failed.add(from, context.clock.monotonic());
      await tellRefusal(context, byToken, body, error);
    }
    throw error;
  }
};

async function letIn(context: ApiContext, body: JoinBody, call: Call): Promise<IssuedHost> {
  const { bbs, clock } = context;
  const { name, role, tokenId, secret } = body;
  const keys = [tokenKey(tokenId), hostKey(name), caSetKey];
  const { records } = await bbs.read(keys, { signal: call.signal });
  const maker = makerOf(context);
  const keyHash = await maker.keyHash(body.request);
  const decide = ([tokenRecord, hostRecord]: readonly (StoredRecord | undefined)[]) => {
    const token = parseToken(tokenRecord);
    const applicant = { name, role, keyHash, hasSecret: token !== undefined && hasSecret(token, secret) };
    return admit(applicant, { token, host: parseHost(hostRecord) }, clock.now());
  };
  // Check before signing. The write below checks again, because the records may change in between.
  decide(records);
  // A server reads the store directly, so nothing could refuse it later.
  if (role === 'server' && call.hasUnknownRelease && isUpgraded(context.replica.state))
    throw new SkepError(
      'InvalidRequest',
      `a new server must run Skep ${currentRelease}, as the rest of the cluster does`,
      {
        hint: `install the ${currentRelease} release on ${name}, or use: skep host add`,
      },
    );
  const place = placeInMesh(context, body);
  const addresses = place ? [...new Set([place.address, ...body.addresses])] : body.addresses;
  const authorities = await readCaSet(context, call.signal);
  const old = await allCertificates(context, call.signal);
  const wanted = {
    ...body,
    addresses,
    roles: rolesFor[role],
    storeRequest: body.storeRequest,
    by: `token ${tokenId}`,
  };
  const { answer, record } = await issueHost(context, maker, authorities, wanted);
  const message = `${name} joined with role ${role} and token ${tokenId}, certificate ${record.serial}`;
  await write(context, call, place ? [...keys, meshTurn] : keys, (found) => {
    assertUnchanged(found[2], authorities);
    const used = decide(found);
    // The address is already in the certificates, so it must not change.
    if (placeInMesh(context, body)?.address !== place?.address)
      throw new SkepError('Busy', 'this address was just assigned to another joining host');
    const inMesh = place ? [put(keyOf('meshHost', { name }), place)] : [];
    const line = putEvent(context, call, { type: 'auth.join', subject: name, message });
    return {
      puts: [
        ...(used === undefined ? [] : [putJson(tokenKey(used.id), used)]),
        ...recordPuts(record),
        ...inMesh,
        line,
      ],
      deletes: expiredKeys(old, clock.now()),
      result: undefined,
    };
  });
  return place ? { ...answer, mesh: meshListOf(context.replica.state) } : answer;
}

/** Logs a rejected join, also to the event log. The join is rejected even if that write fails. */
async function tellRefusal(
  context: ApiContext,
  call: Call,
  body: JoinBody,
  refusal: SkepError,
): Promise<void> {
  const message = `rejected a request from ${body.name} to join with role ${body.role}: ${refusal.message}`;
  context.log.warn('auth.join_refused', { name: body.name, from: call.actor, reason: refusal.message });
  try {
    const line = putEvent(context, call, { type: 'auth.join', subject: body.name, message });
    await write(context, call, [], () => ({ puts: [line], result: undefined }));
  } catch (error) {
    context.log.warn('api.journal_failed', { subject: body.name, reason: messageOf(error) });
  }
}

const renewCertificate: Handler<'renewCertificate'> = async (context, { body }, call) => {
  const { caller } = call;
  const name = caller?.name as CellId | undefined;
  if (caller?.how !== 'certificate' || name === undefined) {
    throw new SkepError('Unauthenticated', 'renewal requires a host certificate');
  }
  const { clock } = context;
  const { storeRequest } = body;
  const authorities = await readCaSet(context, call.signal);
  const old = await allCertificates(context, call.signal);
  const { roles, left } = renewalOf(caller, storeRequest !== undefined, old, clock.now());
  const wanted = { ...body, name, roles, storeRequest, by: byOf(call) };
  const { answer, record } = await issueHost(context, makerOf(context), authorities, wanted);
  const message =
    left.length > 0
      ? `${name} was issued regular host certificate ${record.serial}. Its previous certificates are revoked for server use and rejected by etcd: ${left.map(({ serial }) => serial).join(', ')}`
      : `${name} renewed its certificate: ${record.serial}`;
  const fixed = [hostKey(name), revokedKey(caller.serial ?? ''), caSetKey];
  const keys = [...fixed, ...left.map(({ serial }) => revokedKey(serial))];
  await write(context, call, keys, ([, revoked, current, ...others]) => {
    assertUnchanged(current, authorities);
    const now = clock.now();
    // Read from the store, because this server's replica may not have the revocation yet.
    checkRenewal(name, decodeRecord('revoked', revoked), storeRequest !== undefined, now);
    const line = putEvent(context, call, { type: 'auth.certificate', subject: name, message });
    return {
      puts: [...recordPuts(record), ...replacedPuts(left, others, { by: byOf(call), now }), line],
      deletes: expiredKeys(old, now),
      result: undefined,
    };
  });
  return answer;
};

export const joiningHandlers = { join, renewCertificate };
