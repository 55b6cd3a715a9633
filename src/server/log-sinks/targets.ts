/** The sink data sent to cells: the list, and each sink's target, which is stored encrypted. */
import type { CellRequestParams } from '../../api/cells/cell-protocol.ts';
import { type SinkList, type SinkTarget, sinkTargetSchema } from '../../api/log-sinks/sink-protocol.ts';
import { SkepError } from '../../base/core/errors.ts';
import { keyOf, sealedKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { CellContext } from '../cell-report.ts';
import { openSealed } from '../records/sealed.ts';
import { sinksOf } from './core/views.ts';

type Store = Pick<CellContext, 'bbs' | 'vault'>;

export const sinkKey = (name: string): string => keyOf('sink', { name });
export const targetKey = (name: string): string => sealedKey('sink', name);

export const sinkListOf = (state: ClusterState): SinkList => ({
  epoch: state.restored?.value.at ?? 0,
  revision: state.revision,
  list: sinksOf(state).map(({ name, id, version, applications, addedAt }) => ({
    name,
    id,
    version,
    applications,
    addedAt,
  })),
});

/** Encrypted together with the ID and version, so a cell with an outdated list never sends logs to a new address. */
type Sealed = SinkTarget & Pick<CellRequestParams<'sink'>, 'id' | 'version'>;

export const sealedText = (sealed: Sealed): string => JSON.stringify(sealed);

/** Returns undefined if the target is missing or this server cannot decrypt it. */
export async function knownTarget(
  store: Store,
  name: string,
  signal: AbortSignal,
): Promise<Sealed | undefined> {
  const text = await openSealed(store, targetKey(name), signal);
  return text === undefined ? undefined : (JSON.parse(text) as Sealed);
}

/** Fails with `Unavailable`, because another server may have the key. */
export async function targetOf(
  store: Store,
  { name, id, version }: CellRequestParams<'sink'>,
  signal: AbortSignal,
): Promise<SinkTarget> {
  const sealed = await knownTarget(store, name, signal);
  if (sealed?.id === id && sealed.version === version) return sinkTargetSchema.parse(sealed);
  if (sealed !== undefined) throw new SkepError('Unavailable', `sink ${name} has just been replaced`);
  throw new SkepError('Unavailable', `the server cannot decrypt the URL of sink ${name}`, {
    hint: `set the URL again: skep sink add URL --name ${name} --replace`,
  });
}
