/** Text about channels, alerts and mutes for `skep alert` and the terminal UI. */

import type { AlertView, ChannelView } from '../../api/alerts/alert-routes.ts';
import { plural } from '../../base/core/text.ts';
import { calmSpan } from '../../base/core/words.ts';
import type { Mute } from '../../model/alert.ts';
import type { Millis } from '../../model/ids.ts';

export const noChannelText = 'no alert channel is configured, so outages will not be reported';

/** True if no channel can receive alerts. Heartbeat channels never do. */
export const hasNoAlertChannel = (channels: readonly ChannelView[]): boolean =>
  channels.every(({ kind }) => kind === 'heartbeat');

/** Describes which alerts a channel receives, such as `all alerts` or `errors for shop, blog`. */
export function filterText({ kind, severity, applications, logLines }: ChannelView): string {
  if (kind === 'heartbeat') return 'a ping every minute';
  const isAll = severity === 'warning';
  const suffix = logLines ? ', with log lines' : '';
  if (applications.length === 0) return `${isAll ? 'all alerts' : 'errors'}${suffix}`;
  return `${isAll ? 'alerts' : 'errors'} for ${applications.join(', ')}${suffix}`;
}

export function healthText({ kind, failure, sentAt, waiting }: ChannelView, now: Millis): string {
  const queue = waiting === 0 ? '' : ` (${plural(waiting, 'message')} queued)`;
  if (failure !== undefined) return `failing for ${calmSpan(now - failure.since)}${queue}: ${failure.reason}`;
  if (sentAt === undefined) return `nothing sent yet${queue}`;
  const span = calmSpan(now - sentAt);
  return kind === 'heartbeat' ? `ok for ${span}` : `ok, last sent ${span} ago${queue}`;
}

/** Describes an alert's delivery status. */
export function deliveryText({ sentTo, waitsFor, isMuted, isEnding }: AlertView): string {
  const parts = [
    isEnding && 'no longer firing; will be marked as resolved unless it recurs',
    sentTo.length > 0 && `sent to ${sentTo.join(', ')}`,
    isMuted && 'muted',
    !isMuted && waitsFor.length > 0 && `queued for ${waitsFor.join(', ')}`,
  ];
  return parts.filter(Boolean).join('; ') || 'no matching channel';
}

export const mutedText = ({ target }: Pick<Mute, 'target'>): string =>
  target === undefined ? 'all alerts' : `alerts for ${target}`;
