/** Channels and alerts, as `skep alert ls` shows them. */
import type { AlertView, ChannelView } from '../../api/alerts/alert-routes.ts';
import { type AlertChannel, type AlertState, alertFactsSchema, type Mute } from '../../model/alert.ts';
import { isMuted } from './core/audience.ts';
import { factsOf } from './core/decide.ts';
import type { Look, Observed } from './core/history.ts';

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

/**
 * The record keeps the text of the first notification. For an ongoing incident, the view shows the current text
 * instead.
 */
export function firingViews(
  state: AlertState,
  channels: readonly AlertChannel[],
  mutes: readonly Mute[],
  { incidents, isUnknown }: Pick<Look<Observed>, 'incidents' | 'isUnknown'>,
): AlertView[] {
  return state.alerts
    .filter(({ isOver }) => !isOver)
    .sort((a, b) => a.severity.localeCompare(b.severity) || a.since - b.since)
    .map((alert) => {
      const incident = incidents.find(({ key }) => key === alert.key);
      const isEnding = incident === undefined && !alert.isEvent && !isUnknown(alert.key);
      const namesOf = (step: string): string[] =>
        channels.flatMap(({ id, name }) => (alert.channels[id] === step ? name : []));
      return {
        ...(incident === undefined ? alertFactsSchema.parse(alert) : factsOf(incident, alert.since)),
        severity: alert.severity,
        isMuted: isMuted(mutes, alert),
        isEnding,
        sentTo: namesOf('sent'),
        waitsFor: isEnding ? [] : namesOf('due'),
      };
    });
}
