/** Channels and alerts, as `skep alert ls` shows them. */
import type { AlertView, ChannelView } from '../../api/alerts/alert-routes.ts';
import { type AlertChannel, type AlertState, alertFactsSchema, type Mute } from '../../model/alert.ts';
import { isMuted } from './core/audience.ts';

export function channelView({ v: _v, id, ...channel }: AlertChannel, state: AlertState): ChannelView {
  const { sentAt, failure } = state.health[id] ?? {};
  return {
    ...channel,
    ...(sentAt !== undefined && { sentAt }),
    ...(failure && { failure }),
    health: failure ? 'failing' : sentAt === undefined ? 'unused' : 'ok',
    waiting: state.alerts.filter(({ channels }) => (channels[id] ?? 'sent') !== 'sent').length,
  };
}

export function firingViews(
  state: AlertState,
  channels: readonly AlertChannel[],
  mutes: readonly Mute[],
): AlertView[] {
  return state.alerts
    .filter(({ isOver }) => !isOver)
    .sort((a, b) => a.severity.localeCompare(b.severity) || a.since - b.since)
    .map((alert) => {
      const namesOf = (step: string): string[] =>
        channels.flatMap(({ id, name }) => (alert.channels[id] === step ? name : []));
      return {
        ...alertFactsSchema.parse(alert),
        isMuted: isMuted(mutes, alert),
        sentTo: namesOf('sent'),
        waitsFor: namesOf('due'),
      };
    });
}
