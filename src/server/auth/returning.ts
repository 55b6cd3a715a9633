/** The server side of rejoining with an expired certificate. The rules are in api/auth/returning.ts. */

import { FailedJoins, rolesFor } from '../../api/auth/joining.ts';
import { checkReturn } from '../../api/auth/returning.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { CellId } from '../../model/ids.ts';
import type { StoredRecord } from '../../store/bbs.ts';
import { caSetKey, keyOf, serverKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { type ApiContext, type Call, currentState, type Handler, type HandlerInput } from '../context.ts';
import { decodeRecord, putEvent, write } from '../write.ts';
import { issueHost, makerOf } from './issue.ts';
import { assertUnchanged, hostKey, memberKey, parseHost, readCaSet, recordPuts } from './records.ts';
import { pinOf } from './rotation.ts';

/** Whether `skep hosts` lists the host. This proves membership if an older release wrote its records. */
export const isKnownHost = ({ cells, servers, roster, cellSpecs }: ClusterState, name: CellId): boolean =>
  cells.has(name) ||
  servers.has(name) ||
  Object.hasOwn(roster?.value.cells ?? {}, name) ||
  cellSpecs.has(name);

/** Counted separately from failed joins, so that hosts that cannot rejoin do not block new ones. */
const failedReturns = new WeakMap<object, FailedJoins>();

const returnHost: Handler<'returnHost'> = async (context, { body }, call) => {
  const { expired, address = '' } = call.caller ?? {};
  if (expired?.isHost !== true)
    throw new SkepError('Unauthenticated', 'only a host with an expired certificate can request to rejoin');
  const failed = failedReturns.get(context.bbs) ?? new FailedJoins();
  failedReturns.set(context.bbs, failed);
  failed.check(address, context.clock.monotonic());
  const byKey: Call = { ...call, actor: `${expired.name} (expired certificate) from ${address}` };
  try {
    return await letReturn(context, { ...body, name: expired.name as CellId }, expired.keyHash, byKey);
  } catch (error) {
    if (error instanceof SkepError && !error.retryable) failed.add(address, context.clock.monotonic());
    throw error;
  }
};

async function letReturn(
  context: ApiContext,
  asked: HandlerInput<'returnHost'>['body'] & { readonly name: CellId },
  keyHash: string,
  call: Call,
) {
  const { name } = asked;
  const maker = makerOf(context);
  // The stored key stays the same, so a host can retry after a lost response.
  if ((await maker.keyHash(asked.request)) !== keyHash) {
    throw new SkepError('InvalidRequest', 'the request must use the same key as the expired certificate', {
      field: 'request',
    });
  }
  const state = await currentState(context, call.signal);
  const authorities = await readCaSet(context, call.signal);
  const valid = [authorities, authorities.other].flatMap((pair) =>
    pair ? pinOf(context, pair.cluster.certificate) : [],
  );
  const keys = [caSetKey, hostKey(name), memberKey(name), serverKey(name), keyOf('restored', {})];
  const decide = ([current, host, member, server, restored]: readonly (StoredRecord | undefined)[]): void => {
    assertUnchanged(current, authorities);
    const record = parseHost(host);
    const listed = record && { record, isMember: member !== undefined || isKnownHost(state, name) };
    const trust = { authorities: valid, restoredAt: decodeRecord('restored', restored)?.at };
    checkReturn({ name, keyHash, isServer: server !== undefined }, listed, trust, context.clock.now());
  };
  // Check before signing. The write checks again, because the records may change in between.
  decide((await context.bbs.read(keys, { signal: call.signal })).records);
  const wanted = { ...asked, roles: rolesFor.cell, storeRequest: undefined, by: call.actor };
  const { answer, record } = await issueHost(context, maker, authorities, wanted);
  const message = `${name} rejoined as a regular host after its certificate expired: ${record.serial}`;
  await write(context, call, keys, (found) => {
    decide(found);
    const line = putEvent(context, call, { type: 'auth.certificate', subject: name, message });
    return { puts: [...recordPuts(record), line], result: undefined };
  });
  return answer;
}

export const returningHandlers = { returnHost };
