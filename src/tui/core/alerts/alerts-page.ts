/** A single list of firing alerts, channels and mute rules. */

import type { AlertView, ChannelView } from '../../../api/alerts/alert-routes.ts';
import type { RouteOutput } from '../../../api/endpoints.ts';
import { calmSpan } from '../../../base/core/words.ts';
import type { Mute } from '../../../model/alert.ts';
import {
  deliveryText,
  filterText,
  hasNoAlertChannel,
  healthText,
  mutedText,
  noChannelText,
} from '../../../wording/alerts/alert-text.ts';
import { personOf } from '../../../wording/status/event-text.ts';
import { withLocalTimes } from '../answer-lines.ts';
import type { Command } from '../command.ts';
import { asks, copies } from '../keys.ts';
import { brokenFirst } from '../lists/local-rows.ts';
import { rowsPage } from '../lists/rows-page.ts';
import { type Keys, type Page, type PageContext, poll, type Row } from '../page.ts';
import { localColumn } from '../table.ts';
import type { TextLine } from '../text-line.ts';
import { muteDialog, removeDialog, testDialog, unmuteDialog } from './alert-dialogs.ts';

const columns = [
  localColumn('name', 'NAME', 1, [8, 30]),
  localColumn('kind', 'KIND', 1, [7, 9]),
  localColumn('at', 'AGE', 2, [4, 5], 'age'),
  localColumn('state', 'STATE', 1, [20, 200]),
];

const linesOf = (...texts: (string | undefined)[]): TextLine[] =>
  texts.flatMap((text) => (text ? { text } : []));

function alertRow(alert: AlertView, context: PageContext): Row {
  const { code, subject, severity, title, text, hint, affected, isMuted, isEnding } = alert;
  const name = subject || code;
  return {
    key: `alert ${code} ${subject} ${alert.since}`,
    values: {
      name,
      kind: isEnding ? 'ending' : severity,
      at: alert.since,
      state: isMuted ? `muted: ${title}` : title,
    },
    severity: severity === 'error' ? 'bad' : 'warn',
    details: () =>
      linesOf(
        withLocalTimes(text, context),
        hint && `Next: ${hint}`,
        `Delivery: ${deliveryText(alert)}`,
        affected.length > 0 ? `Affected: ${affected.join('; ')}` : '',
      ),
    keys: {
      muteAlerts: asks(() => muteDialog(name)),
      copy: copies(hint ?? name),
      ...(code === 'alert.channel' && { testChannel: asks(() => testDialog(name)) }),
    },
  };
}

function channelRow(channel: ChannelView, all: readonly ChannelView[], { now }: PageContext): Row {
  const { name, kind, shown, health } = channel;
  const state = healthText(channel, now);
  return {
    key: `channel ${name}`,
    values: { name, kind, at: channel.addedAt, state },
    severity: health === 'failing' ? 'bad' : undefined,
    details: () =>
      linesOf(`${shown} receives ${filterText(channel)}`, state, `Added by ${personOf(channel.addedBy)}`),
    keys: {
      testChannel: asks(() => testDialog(name)),
      delete: asks(() => removeDialog(channel, all)),
      copy: copies(name),
    },
  };
}

function muteRow(mute: Mute, { now }: PageContext): Row {
  const { target, reason } = mute;
  const state = `expires in ${calmSpan(mute.until - now)}${reason ? `: ${reason}` : ''}`;
  return {
    key: `mute ${target ?? ''}`,
    values: { name: target ?? '(all)', kind: 'mute', at: mute.at, state },
    details: () => linesOf(`${personOf(mute.by)} muted ${mutedText(mute)}`, state),
    keys: { muteAlerts: asks(() => muteDialog(target ?? '')), delete: asks(() => unmuteDialog(mute)) },
  };
}

const keys: Keys = {
  testChannel: 'select a channel to test it',
  delete: 'select a channel or mute rule to remove it',
  muteAlerts: asks(() => muteDialog('')),
  // The command runs in a pane and prompts for the URL there, so no page ever holds the secret.
  newChannel: () => [{ do: 'prompt', text: 'alert add ' }],
};

const advice = `Note: ${noChannelText}. To add one, press + and Enter, then enter its URL.`;

export const alertsPage = (filter: string): Page =>
  rowsPage<RouteOutput<'listAlerts'>>(
    {
      kind: 'alerts',
      crumb: 'alerts',
      title: 'alerts',
      want: poll('alerts', 'listAlerts', {}, 2_000),
      pane: { rows: 6 },
      content({ firing, channels, mutes }, context) {
        const rows = [
          ...firing.map((alert) => alertRow(alert, context)),
          ...channels.map((channel) => channelRow(channel, channels, context)),
          ...mutes.map((mute) => muteRow(mute, context)),
        ].sort(brokenFirst);
        const needsAdvice = rows.length > 0 && hasNoAlertChannel(channels);
        return {
          above: needsAdvice ? [{ text: advice, role: 'warn' }] : [],
          columns,
          rows,
          none: advice,
          keys,
        };
      },
      command: 'skep alert ls',
    },
    filter,
  );

export const alertsCommand: Command = {
  names: ['alerts', 'alert ls'],
  takes: '[/filter]',
  help: 'Firing alerts, channels and mute rules',
  run: ({ filter = '' }) => [{ do: 'open', page: alertsPage(filter) }],
};
