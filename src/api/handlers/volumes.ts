/** Lists, creates and removes volumes. */
import { currentState, type Handler } from '../context.ts';
import { existingVolume } from '../volumes/lookup.ts';
import { volumeView } from '../volumes/view.ts';

export const listVolumes: Handler<'listVolumes'> = async (context, { query: { domain, cell } }, call) => {
  const state = await currentState(context, call.signal);
  const rows = [...state.volumes.all.values()]
    .filter(({ value }) => (domain ?? value.domain) === value.domain && (cell ?? value.home) === value.home)
    .sort((a, b) => (a.key < b.key ? -1 : 1))
    .map(({ value }) => volumeView(state, value));
  return { revision: state.revision, rows };
};

export const getVolume: Handler<'getVolume'> = async (context, { params }, call) => {
  const state = await currentState(context, call.signal);
  return volumeView(state, existingVolume(state, params));
};
