/**
 * Identifies the caller, and lets a user on the local socket fail over to another server. A socket ticket is only valid
 * on one server, so a client such as the terminal UI gets a pass: a one-day certificate with the same permissions.
 */
import { SkepError } from '../../base/core/errors.ts';
import type { CellId } from '../../model/ids.ts';
import type { Handler } from '../context.ts';
import { putEvent, write } from '../write.ts';
import { byOf, issueCertificate, makerOf, personal } from './issue.ts';
import { allCertificates, certificateKey, expiredKeys, putJson, readCaSet } from './records.ts';
import { serversOf } from './tokens.ts';

const challenge: Handler<'challenge'> = async (context, _input, call) => {
  if (call.caller?.address !== undefined) {
    throw new SkepError('InvalidRequest', 'authentication tickets are only valid on the local socket', {
      hint: 'use a client certificate to authenticate over TCP',
    });
  }
  return context.tickets.challenge();
};

const whoAmI: Handler<'whoAmI'> = async (_context, _input, call) => {
  const { name = call.actor, roles = [], how = 'open' } = call.caller ?? {};
  return { name, roles: [...roles], how, application: call.caller?.application };
};

const passLifeMs = 24 * 3_600_000;

const enter: Handler<'enter'> = async (context, { body }, call) => {
  const { caller } = call;
  if (context.certificates === undefined) return {};
  if (caller?.how !== 'socket') {
    throw new SkepError(
      'InvalidRequest',
      'temporary credentials are only issued to sessions on the local socket',
      {
        hint: 'use your existing certificate, which is valid on every server',
      },
    );
  }
  const authorities = await readCaSet(context, call.signal);
  const name = `${caller.name.replace(/[^a-zA-Z0-9]+/g, '-')}.${context.server}` as CellId;
  const { certificate, record } = await issueCertificate(context, makerOf(context), authorities, {
    name,
    roles: caller.roles,
    request: body.request,
    by: byOf(call),
    addresses: [],
    lifeMs: passLifeMs,
  });
  const old = await allCertificates(context, call.signal);
  const message = `issued temporary credentials to ${caller.name}: ${caller.roles.join('+')}, certificate ${record.serial}`;
  await write(context, call, [], () => ({
    puts: [
      putJson(certificateKey(record.serial), record),
      putEvent(context, call, { type: 'auth.certificate', subject: name, message }),
    ],
    deletes: expiredKeys(old, context.clock.now()),
    result: undefined,
  }));
  return {
    pass: personal(authorities, { certificate, record }, { servers: serversOf(context), renews: false }),
  };
};

export const enterHandlers = { challenge, whoAmI, enter };
