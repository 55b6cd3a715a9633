/** Removes a rehearsal's resources. Each is matched by its recorded ID, never by name alone. */

import { SkepError } from '../../base/core/errors.ts';
import { removeLrp } from '../../model/desired-lrp.ts';
import { type Rehearsal, rehearsalLimits } from '../../model/rehearsal.ts';
import { isAsRestored } from '../../model/volume.ts';
import { backupKeysKey, desiredKey, discardKey, volumeKey } from '../../store/core/keys.ts';
import type { Put } from '../../store/core/records.ts';
import { secretOf } from '../../store/core/secrets.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { usersOf } from '../../store/core/volumes.ts';
import type { ApiContext, Call } from '../context.ts';
import { removeSecret } from '../secrets/handlers.ts';
import { decodeRecord, latestState, put, putEvent, write } from '../write.ts';
import { unfinishedSet } from './fill.ts';
import { actorOf, changeRehearsal, copyRevisionKey, rehearsalKey, rehearsalsOf } from './records.ts';
import { ownCopy } from './run.ts';

/** After this timeout the data is discarded anyway. The cell deletes it once the containers have exited. */
const stopDeadlineMs = 10 * 60_000;
export const reportMs = 30 * 86_400_000;
/** A restored copy's report expires quickly, because the user may want to reuse its name for an application. */
const restoredReportMs = 60_000;

/** Runs the next cleanup step. The last step ends the rehearsal. */
export async function removeCopy(context: ApiContext, call: Call, rehearsal: Rehearsal): Promise<void> {
  const now = context.clock.now();
  const state = await latestState(context, call.signal);
  const lrps = rehearsal.services.flatMap(
    ({ guid }) => ownCopy(state.desired.get(guid)?.value, rehearsal) ?? [],
  );
  const living = lrps.filter(({ removedAt }) => removedAt === undefined);
  if (living.length > 0)
    return await stop(
      context,
      call,
      rehearsal,
      living.map(({ guid }) => desiredKey(guid)),
    );
  const mayRun = lrps.some(({ guid }) =>
    [...(state.actual.get(guid)?.values() ?? [])].some(({ ordinary }) => ordinary !== undefined),
  );
  if (mayRun && now - rehearsal.since < stopDeadlineMs) return;
  const notes = await removeSecrets(context, call, rehearsal);
  await removeVolumes(context, call, rehearsal, notes);
}

async function stop(context: ApiContext, call: Call, rehearsal: Rehearsal, keys: readonly string[]) {
  const message = `removed when ${rehearsal.name} finished`;
  await changeRehearsal(
    context,
    call,
    rehearsal,
    (stored, records) => ({
      next: stored,
      puts: records.flatMap((record) => {
        const lrp = ownCopy(decodeRecord('desired', record), stored);
        if (lrp === undefined || lrp.removedAt !== undefined) return [];
        const line = putEvent(context, call, { type: 'lrp.removed', subject: lrp.guid, message });
        return [put(desiredKey(lrp.guid), removeLrp(lrp, context.clock.now())), line];
      }),
    }),
    keys,
  );
}

/** Returns a note for each secret that is kept. */
async function removeSecrets(context: ApiContext, call: Call, rehearsal: Rehearsal): Promise<string[]> {
  const notes: string[] = [];
  for (const { kind, name } of rehearsal.secrets) {
    const secret = secretOf(context.replica.state, { kind, name });
    if (secret === undefined) continue;
    const stays = () => notes.push(`${kind} ${name} was kept because it was modified or is in use elsewhere`);
    if (secret.versions.some(({ by }) => by !== actorOf(rehearsal))) stays();
    else
      await removeSecret(context, { params: { name }, query: { kind } }, call).catch((error: unknown) => {
        if (!(error instanceof SkepError) || error.code !== 'ResourceConflict') throw error;
        stays();
      });
  }
  return notes;
}

async function removeVolumes(
  context: ApiContext,
  call: Call,
  rehearsal: Rehearsal,
  notes: readonly string[],
) {
  const at = context.clock.now();
  await changeRehearsal(
    context,
    call,
    rehearsal,
    (stored, records) => {
      const puts: Put[] = stored.volumes.flatMap((one) => unfinishedSet(one, at));
      const [deletes, left] = [[copyRevisionKey(stored)], [...notes]];
      for (const [place, { id: volumeId, name }] of stored.volumes.entries()) {
        const volume = decodeRecord('volume', records[place]);
        if (volume?.id !== volumeId) continue;
        const [user] = usersOf(context.replica.state, volume);
        if (user !== undefined || volume.job !== undefined) {
          left.push(
            `volume ${stored.name}/${name} was kept because it is in use by ${user?.guid ?? 'a job'}`,
          );
          continue;
        }
        const { home, data, sets, spares = [] } = volume;
        // It may have become a real volume since the backup, so the cell keeps and reports any data that was active.
        const terms = isAsRestored(volume) && { isCopy: true };
        for (const { id, cellId } of [...(home ? [{ id: data, cellId: home }] : []), ...sets, ...spares])
          puts.push(put(discardKey(cellId, id), { v: 1, cellId, id, volumeId, at, ...terms }));
        deletes.push(volumeKey(volume), backupKeysKey('backup', volume));
      }
      const volumes = stored.volumes.map(({ set: _set, ...one }) => one);
      return {
        next: { ...stored, phase: 'over', since: at, volumes, notes: [...stored.notes, ...left] },
        puts,
        deletes,
      };
    },
    rehearsal.volumes.map(({ name }) => volumeKey({ domain: rehearsal.name, name })),
  );
}

/** Retention is per purpose, so frequent drills cannot evict a result that an update is waiting for. */
function oldReports(state: ClusterState, now: number): Rehearsal[] {
  const over = rehearsalsOf(state).filter(({ phase }) => phase === 'over');
  return [...Map.groupBy(over, ({ application, purpose }) => `${application} ${purpose}`).values()].flatMap(
    (own) =>
      own.filter(
        ({ since, purpose }, place) =>
          place >= rehearsalLimits.reports ||
          now - since > (purpose === 'restore' ? restoredReportMs : reportMs),
      ),
  );
}

export async function forgetOldReports(context: ApiContext, call: Call): Promise<void> {
  const deletes = oldReports(context.replica.state, context.clock.now()).map(rehearsalKey);
  if (deletes.length > 0) await write(context, call, [], () => ({ deletes, result: undefined }));
}
