/** Creates, lists and revokes join tokens. The secret is only returned at creation, and the store keeps its hash. */

import { createHash, timingSafeEqual } from 'node:crypto';
import { formatToken, newTokenId, newTokenSecret } from '../../api/auth/joining.ts';
import { SkepError } from '../../base/core/errors.ts';
import { type JoinToken, tokenSchema } from '../../model/auth.ts';
import { tokenPrefix } from '../../store/core/keys.ts';
import type { ApiContext, Handler } from '../context.ts';
import { outerServers } from '../mesh/outer-addresses.ts';
import { putEvent, write } from '../write.ts';
import { byOf, makerOf } from './issue.ts';
import { listRecords, putJson, readCaSet, tokenKey } from './records.ts';

const hashOf = (secret: string): string => createHash('sha256').update(secret).digest('hex');

export function hasSecret({ secretHash }: JoinToken, secret: string): boolean {
  const [mine, theirs] = [Buffer.from(secretHash), Buffer.from(hashOf(secret))];
  return mine.length === theirs.length && timingSafeEqual(mine, theirs);
}

export const createToken: Handler<'createToken'> = async (context, { body }, call) => {
  const pin = makerOf(context).certificateHash((await readCaSet(context, call.signal)).cluster.certificate);
  const { clock, rng } = context;
  const secret = newTokenSecret(rng);
  const now = clock.now();
  const token: JoinToken = {
    v: 1,
    id: newTokenId(rng),
    secretHash: hashOf(secret),
    role: body.role,
    createdAt: now,
    createdBy: byOf(call),
    expiresAt: now + body.ttlMs,
    usesLeft: body.uses,
    pin: Buffer.from(pin).toString('hex'),
  };
  const expired = (await listRecords(context, tokenPrefix, tokenSchema, call.signal))
    .filter(({ expiresAt }) => expiresAt < now)
    .map(({ id }) => tokenKey(id));
  const message = `created token ${token.id} (role: ${body.role}, uses: ${body.uses}), valid until ${new Date(token.expiresAt).toISOString()}`;
  await write(context, call, [tokenKey(token.id)], () => ({
    puts: [
      putJson(tokenKey(token.id), token),
      putEvent(context, call, { type: 'auth.token', subject: token.id, message }),
    ],
    deletes: expired,
    result: undefined,
  }));
  const { secretHash: _hash, ...record } = token;
  return {
    token: formatToken({ pin, id: token.id, secret }),
    record,
    servers: outerServers(context.replica.state),
  };
};

const listTokens: Handler<'listTokens'> = async (context, _input, call) => {
  const tokens = await listRecords(context, tokenPrefix, tokenSchema, call.signal);
  return { rows: tokens.map(({ secretHash: _hash, ...row }) => row) };
};

const revokeToken: Handler<'revokeToken'> = async (context, { params: { id } }, call) => {
  const { revision } = await write(context, call, [tokenKey(id)], ([record]) => {
    if (record === undefined) {
      throw new SkepError('ResourceNotFound', `token ${id} not found`, {
        hint: "list tokens with 'skep token ls'",
      });
    }
    const line = putEvent(context, call, { type: 'auth.token', subject: id, message: `revoked token ${id}` });
    return { puts: [line], deletes: [tokenKey(id)], result: undefined };
  });
  return { revision };
};

/** The API addresses of all servers, for hosts of the cluster. */
export function serversOf({ replica }: ApiContext): string[] {
  return [...replica.state.servers.values()].map(({ value }) => value.apiAddress).sort();
}

export const tokenHandlers = { createToken, listTokens, revokeToken };
