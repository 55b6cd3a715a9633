/**
 * The leader loop that updates LRPs to the latest version of their secrets and files. It works from records alone, so a
 * new leader can resume.
 */

import { rolloutRoutes } from '../../api/updates/rollout-routes.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { Secret } from '../../model/secret.ts';
import { secretText, withoutVersions } from '../../model/secret-use.ts';
import { clipReason } from '../../model/workload.ts';
import { secretKey } from '../../store/core/keys.ts';
import { activeRollout } from '../../store/core/rollouts.ts';
import { dueSecrets, whySkipped } from '../../store/core/secrets.ts';
import type { ApiContext, Call } from '../context.ts';
import { leaderLoop } from '../leader-loop.ts';
import { whyDataNeedsPerson } from '../mounts/image-data.ts';
import { wayToNewVersion } from '../secrets/one-shot.ts';
import { decodeRecord, put, putEvent, write } from '../write.ts';
import { redefineEnded } from './redefine-ended.ts';
import { startUpdate } from './updates.ts';

export const secretUpdater = leaderLoop({
  name: 'secret-updates',
  everyMs: 30_000,
  debounceMs: 100,
  maxDelayMs: 1_000,
  isNeeded: ({ secretLrps }) => secretLrps.size > 0,
  wakesOn: ({ definitions }) => definitions,
  begin:
    (context, { call }) =>
    () =>
      beginDueUpdates(context, call),
});

/** A failing LRP does not block the others. Its error is rethrown so that the loop retries. */
export async function beginDueUpdates(context: ApiContext, call: Call): Promise<void> {
  const { state } = context.replica;
  let failure: SkepError | undefined;
  for (const guid of state.secretLrps) {
    if (call.signal.aborted) return;
    const lrp = state.desired.get(guid)?.value;
    if (lrp === undefined || activeRollout(state, guid) !== undefined) continue;
    const due = dueSecrets(state, lrp);
    if (due[0] === undefined) continue;
    try {
      await begin(context, lrp, due, { ...call, actor: due[0].versions[0].by });
    } catch (cause) {
      failure = new SkepError('Unavailable', `could not start the update of ${guid}: ${messageOf(cause)}`, {
        cause,
      });
    }
  }
  if (failure !== undefined) throw failure;
}

async function begin(
  context: ApiContext,
  lrp: DesiredLrp,
  due: readonly Secret[],
  call: Call,
): Promise<void> {
  const dataRisk = await whyDataNeedsPerson(context, lrp, call.signal);
  if (dataRisk !== undefined) return await skip(context, lrp, due, dataRisk, call);
  const way = wayToNewVersion(context.replica.state, lrp);
  if (way === 'later') return;
  if (way === 'skip')
    return await skip(context, lrp, due, 'an update would rerun its completed instances', call);
  // Update all secrets and files together, because a certificate works only with its matching key.
  const { secrets = [], files = [], sidecars } = withoutVersions(lrp);
  const body = rolloutRoutes.startUpdate.body.parse({
    change: { secrets, files, sidecars },
    ifDefinition: lrp.generation,
    message: clipReason(`new version of ${due.map(secretText).join(', ')}`),
  });
  if (way === 'redefine') await redefineEnded(context, lrp, { ...body, imageDigest: lrp.imageDigest }, call);
  else await startUpdate(context, { params: { guid: lrp.guid }, body }, call);
}

async function skip(
  context: ApiContext,
  { guid }: DesiredLrp,
  due: readonly Secret[],
  reason: string,
  call: Call,
): Promise<void> {
  const why = clipReason(reason);
  const message = `not updated to the new version of ${due.map(secretText).join(', ')}: ${why}`;
  await write(context, call, due.map(secretKey), (records) => {
    const secrets = records.flatMap((record) => decodeRecord('secret', record) ?? []);
    for (const version of secrets.flatMap(({ versions }) => versions)) {
      if (whySkipped(version, guid) === undefined) version.skips = [...(version.skips ?? []), { guid, why }];
    }
    const line = putEvent(context, call, { type: 'lrp.changed', subject: guid, message });
    return { puts: [...secrets.map((secret) => put(secretKey(secret), secret)), line], result: undefined };
  });
}
