/** Lists and changes the grants for an application's users. */

import { validate } from '../../api/validation.ts';
import { SkepError } from '../../base/core/errors.ts';
import { type GrantLists, grantListsSchema } from '../../model/grants.ts';
import { clipReason } from '../../model/workload.ts';
import { keyOf } from '../../store/core/keys.ts';
import { grantFlags, grantKinds } from '../../wording/auth/grant-flags.ts';
import { currentState, type Handler } from '../context.ts';
import { decodeRecord, put, putEvent, write } from '../write.ts';
import { refuseUnknownRights } from './core/rights.ts';

const revokedMax = 256;

const listsOf = (record: GrantLists | undefined): GrantLists =>
  grantListsSchema.parse(Object.fromEntries(grantKinds.map((kind) => [kind, record?.[kind]])));

const textsOf = (lists: GrantLists): string[] =>
  grantKinds.flatMap((kind) => lists[kind].map((name) => `${grantFlags[kind].noun} ${name}`));

const getGrants: Handler<'getGrants'> = async (context, { params }, call) => ({
  grants: listsOf((await currentState(context, call.signal)).grants.get(params.name)?.value),
});

const changeGrants: Handler<'changeGrants'> = async (
  context,
  { params: { name }, body: { add, remove } },
  call,
) => {
  refuseUnknownRights(add.rights);
  const key = keyOf('grants', { application: name });
  const { result } = await write(context, call, [key], ([record]) => {
    const stored = decodeRecord('grants', record);
    const before = listsOf(stored);
    const [missing] = textsOf(remove).filter((text) => !textsOf(before).includes(text));
    if (missing !== undefined)
      throw new SkepError('ResourceNotFound', `${name} has not been granted ${missing}`, {
        hint: `to list the granted permissions: skep user grant ${name}`,
      });
    const lists = grantKinds.map((kind) => [
      kind,
      [...new Set([...before[kind], ...add[kind]])].filter((one) => !remove[kind].includes(one)),
    ]);
    const grants = validate(grantListsSchema, Object.fromEntries(lists), 'add');
    const changes = [
      ...textsOf(add).map((text) => `granted ${text}`),
      ...textsOf(remove).map((text) => `revoked ${text}`),
    ];
    const message = clipReason(`for users of ${name}: ${changes.join(', ') || 'no change'}`);
    const revokedFolders = [...new Set([...(stored?.revokedFolders ?? []), ...remove.hostFolders])].slice(
      -revokedMax,
    );
    const next = {
      v: 1,
      application: name,
      ...grants,
      revokedFolders,
      at: context.clock.now(),
      by: call.actor,
    } as const;
    return {
      puts: [put(key, next), putEvent(context, call, { type: 'auth.user', subject: name, message })],
      result: grants,
    };
  });
  return { grants: result };
};

export const grantHandlers = { getGrants, changeGrants };
