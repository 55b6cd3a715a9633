/** Lists, recovers and deletes data that containers left in an image `VOLUME`. Only cells track this data. */

import type { KeptAsk, KeptData } from '../../api/volumes/kept-data.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { CellId } from '../../model/ids.ts';
import { volumeText } from '../../model/volume-use.ts';
import { volumeOf } from '../../store/core/volumes.ts';
import { askCell, askCells, toEach } from '../ask-cell.ts';
import { awayCells } from '../away-cells.ts';
import { type ApiContext, type Call, currentState, type Handler } from '../context.ts';
import { noSuchCell } from '../lookup.ts';
import { endDryRun, latestState, putEvent, write } from '../write.ts';
import { adoptVolumes } from './adopt.ts';

const deadlineMs = 15_000;

async function ask(context: ApiContext, cellId: CellId, kept: KeptAsk, call: Call): Promise<KeptData[]> {
  const { state } = context.replica;
  if (!state.cells.has(cellId)) throw noSuchCell(state, cellId);
  endDryRun(call);
  const all = await askCell(context, cellId, 'keptData', kept, call.signal, deadlineMs);
  return all.map((entry) => ({ ...entry, cellId }));
}

const listKeptData: Handler<'listKeptData'> = async (context, _input, call) => {
  const state = await currentState(context, call.signal);
  const away = awayCells(state).map(({ cellId }) => ({ cellId, why: 'it is down' }));
  // Presence records lag behind container removal, so query every cell.
  const questions = toEach(state.cells.keys(), { action: 'list' } as const);
  const { answers, silent } = await askCells(context, 'keptData', questions, call.signal, deadlineMs);
  const rows = answers.flatMap(({ cellId, answer }) => answer.map((entry) => ({ ...entry, cellId })));

  return {
    rows: rows.sort((a, b) => b.leftAt - a.leftAt),
    silent: [...away, ...silent.map(({ cellId, why }) => ({ cellId, why }))],
  };
};

const recoverKeptData: Handler<'recoverKeptData'> = async (context, { params, body }, call) => {
  const before = volumeOf(await latestState(context, call.signal), body);
  if (before !== undefined && (before.isNew !== true || before.driver !== undefined))
    throw new SkepError('ResourceExists', `volume ${volumeText(body)} already exists`, {
      field: 'name',
      hint: 'choose a new name',
    });

  const { cell: cellId, id } = params;
  const [kept] = await ask(context, cellId, { action: 'take', id }, call);
  const volume = { name: id, isPlain: true, bytes: kept?.bytes, users: [], isAwaited: false };
  await adoptVolumes(context, call, body.domain, [{ entry: body.name, name: body.name, cellId, volume }]);
  return {};
};

const removeKeptData: Handler<'removeKeptData'> = async (context, { params }, call) => {
  const { cell: cellId, id } = params;
  const removed = await ask(context, cellId, { action: 'remove', id }, call);
  const lines = removed.map(({ of: subject, path }) => {
    const message = `deleted its anonymous volume for ${path} on ${cellId}`;
    return putEvent(context, call, { type: 'volume.removed', subject, message, cellId });
  });
  await write(context, call, [], () => ({ puts: lines, result: undefined }));
  return {};
};

export const keptDataHandlers = { listKeptData, recoverKeptData, removeKeptData };
