/** Keys and readers for the alert records. */
import { SkepError } from '../../base/core/errors.ts';
import { type AlertChannel, type AlertState, type Mute, noAlerts } from '../../model/alert.ts';
import type { Millis } from '../../model/ids.ts';
import type { StoredRecord } from '../../store/bbs.ts';
import { decode } from '../../store/core/codec.ts';
import { keyOf, sealedKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { ApiContext } from '../context.ts';
import { type AlertTarget, SendError } from './channels/sender.ts';
import { mutesInForce } from './core/audience.ts';
import { closedText } from './core/health.ts';

export const channelKey = (name: string): string => keyOf('alertChannel', { name });
/** Out of reach of `skep secret` and containers, which can only access keys under `sealed/secret/`. */
export const targetKey = (name: string): string => sealedKey('alert', name);
export const mutesKey = keyOf('alertMutes', {});
export const alertStateKey = keyOf('alertState', {});

export const channelsOf = (state: ClusterState): AlertChannel[] =>
  [...state.alertChannels.values()].map(({ value }) => value).sort((a, b) => (a.name < b.name ? -1 : 1));

export const mutesOf = (state: ClusterState, now: Millis): Mute[] =>
  mutesInForce(state.alertMutes?.value.mutes ?? [], now);

export const alertStateOf = (state: ClusterState): AlertState => state.alertState?.value ?? noAlerts;

/** Treats a corrupt record as empty. Some notifications are then sent twice, which is better than not at all. */
export function alertStateIn(record: StoredRecord | undefined): AlertState {
  const decoded = record && decode('alertState', record.value);
  return decoded?.ok ? decoded.value : noAlerts;
}

export type Opening = Pick<ApiContext, 'bbs' | 'vault'>;

/** Throws a `SendError` if this server cannot decrypt the target, and `Unavailable` if the store does not respond. */
export async function readTarget(context: Opening, name: string, signal: AbortSignal): Promise<AlertTarget> {
  const [record] = (await context.bbs.read([targetKey(name)], { signal })).records;
  return await openTarget(context, record, signal);
}

export async function openTarget(
  { vault }: Opening,
  record: StoredRecord | undefined,
  signal: AbortSignal,
): Promise<AlertTarget> {
  if (record === undefined) throw new SendError(`${closedText}: the URL is missing from the cluster state`);
  try {
    return JSON.parse(new TextDecoder().decode(await vault.open(record.key, record.value, { signal })));
  } catch (error) {
    signal.throwIfAborted();
    throw new SendError(`${closedText}: ${error instanceof SkepError ? error.message : 'it is corrupt'}`);
  }
}
