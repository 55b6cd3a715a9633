/** What `skep alert` and the terminal UI say about channels, alerts and mutes. */
import { plural } from '../../base/core/text.ts';
import { calmSpan } from '../../base/core/words.ts';
import type { Mute } from '../../model/alert.ts';
import type { Millis } from '../../model/ids.ts';
import type { AlertView, ChannelView } from './alert-routes.ts';

export const noChannelText = 'there is no alert channel, so nobody hears of an outage';

/** A heartbeat gets no alerts. */
export const reachesNobody = (channels: readonly ChannelView[]): boolean =>
  channels.every(({ kind }) => kind === 'heartbeat');

/** Which alerts a channel gets: `all alerts`, `errors of shop, blog`. */
export function filterText({ kind, severity, applications }: ChannelView): string {
  if (kind === 'heartbeat') return 'a call a minute';
  const isAll = severity === 'warning';
  if (applications.length === 0) return isAll ? 'all alerts' : 'errors';
  return `${isAll ? 'alerts' : 'errors'} of ${applications.join(', ')}`;
}

export function healthText({ kind, failure, sentAt, waiting }: ChannelView, now: Millis): string {
  const queue = waiting === 0 ? '' : ` (${plural(waiting, 'message')} waiting)`;
  if (failure !== undefined) return `failing for ${calmSpan(now - failure.since)}${queue}: ${failure.reason}`;
  if (sentAt === undefined) return `nothing sent yet${queue}`;
  const span = calmSpan(now - sentAt);
  return kind === 'heartbeat' ? `ok for ${span}` : `ok, last sent ${span} ago${queue}`;
}

/** Who knows of an alert. */
export function deliveryText({ sentTo, waitsFor, isMuted, isEnding }: AlertView): string {
  const parts = [
    isEnding && 'gone, and ends if it stays away',
    sentTo.length > 0 && `sent to ${sentTo.join(', ')}`,
    isMuted && 'muted',
    !isMuted && waitsFor.length > 0 && `waits for ${waitsFor.join(', ')}`,
  ];
  return parts.filter(Boolean).join('; ') || 'no channel gets it';
}

export const mutedText = ({ target }: Pick<Mute, 'target'>): string =>
  target === undefined ? 'all alerts' : `alerts about ${target}`;
