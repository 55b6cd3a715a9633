/** Renames a volume in one transaction. Cells update the labels of its sets when they receive the change. */
import { SkepError } from '../../base/core/errors.ts';
import { isSameVolume, volumeText } from '../../model/volume-use.ts';
import { backupKeysKey, discardKey, volumeKey } from '../../store/core/keys.ts';
import { storedRepository } from '../backups/volumes/repository.ts';
import type { Handler } from '../context.ts';
import { entryOf } from '../mounts/docker-names.ts';
import { readRevision } from '../records/applications.ts';
import { sealedPut } from '../records/sealed.ts';
import { decodeRecord, latestState, put, putEvent, write } from '../write.ts';
import { existingVolume, noSuchVolume } from './lookup.ts';
import { refuseSource, refuseTarget, renamed } from './rename.ts';
import { volumeView } from './view.ts';

const renameVolume: Handler<'renameVolume'> = async (context, { params: from, body: to }, call) => {
  const { signal } = call;
  const state = await latestState(context, signal);
  const seen = existingVolume(state, from);
  const oldText = volumeText(from);
  const newText = volumeText(to);
  if (isSameVolume(from, to))
    throw new SkepError('InvalidRequest', `volume ${oldText} already has that name`, { field: 'name' });

  const application = state.applications.get(from.domain)?.value;
  const file =
    application && (await readRevision(context, application, application.history[0].number, signal));
  const isInFile = entryOf(file?.volumes ?? [], from.name) !== undefined;

  // The vault binds a value to its key, so the password is encrypted again.
  const hasKeys = seen.backup !== undefined && seen.backup.ofCluster === undefined;
  const repository = hasKeys && (await storedRepository(context, 'backup', from, signal));
  const sealed =
    repository && (await sealedPut(context, backupKeysKey('backup', to), JSON.stringify(repository), signal));

  const keys = [volumeKey(from), volumeKey(to), { unique: 'backup-targets' }];
  const { revision, result } = await write(context, call, keys, ([source, target]) => {
    const volume = decodeRecord('volume', source);
    const taken = decodeRecord('volume', target);
    if (volume === undefined) throw noSuchVolume(state, from);
    if (volume.id !== seen.id || volume.backup?.since !== seen.backup?.since) {
      const message = `volume ${oldText} was modified concurrently: nothing was changed`;
      throw new SkepError('ResourceConflict', message, { hint: 'try again' });
    }
    refuseSource(context.replica.state, volume);
    refuseTarget(taken, volume);

    const next = renamed(volume, to, taken);
    const puts = [
      put(volumeKey(to), next),
      ...(sealed ? [sealed] : []),
      putEvent(context, call, { type: 'volume.renamed', subject: oldText, message: `renamed to ${newText}` }),
      putEvent(context, call, {
        type: 'volume.renamed',
        subject: newText,
        message: `renamed from ${oldText}`,
      }),
    ];
    if (taken?.home !== undefined) {
      // Its home may have made the empty directory already.
      const set = { cellId: taken.home, id: taken.data, volumeId: taken.id, isCopy: true };
      puts.push(put(discardKey(set.cellId, set.id), { v: 1, ...set, at: context.clock.now() }));
    }
    const deletes = [volumeKey(from), backupKeysKey('backup', from), backupKeysKey('restore', from)];
    return { puts, deletes, result: next };
  });
  return { revision, volume: volumeView(state, result, context.clock.now()), isInFile };
};

export const renameHandlers = { renameVolume };
