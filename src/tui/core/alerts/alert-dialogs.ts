/** Dialogs for testing or removing a channel and for muting or unmuting alerts. */
import type { ChannelView } from '../../../api/alerts/alert-routes.ts';
import { shellWord } from '../../../base/core/text.ts';
import type { Mute } from '../../../model/alert.ts';
import { hasNoAlertChannel, mutedText, noChannelText } from '../../../wording/alerts/alert-text.ts';
import { actionDialog } from '../dialogs/action-dialog.ts';
import { askFirst, refusalPage } from '../dialogs/ask-first.ts';
import { deadlineOf } from '../dialogs/drain-dialog.ts';
import { say } from '../dialogs/plan-lines.ts';
import { call, type Page } from '../page.ts';

export function testDialog(name: string): Page {
  const title = `Test ${name}`;
  return askFirst({
    title,
    route: 'testAlertChannel',
    input: { params: { name } },
    answered({ server, failure }) {
      const page = refusalPage(title, `The test message from ${server} failed: ${failure}`);
      if (failure !== undefined) return { page };
      const text = `${name} accepted the test message from ${server}`;
      return { page, effects: [{ do: 'close' }, { do: 'flash', level: 'info', text }] };
    },
  });
}

export function removeDialog({ name, shown, kind }: ChannelView, all: readonly ChannelView[]): Page {
  const isLast = kind !== 'heartbeat' && hasNoAlertChannel(all.filter((one) => one.name !== name));
  return actionDialog({
    title: `Remove channel ${name}`,
    verb: 'Remove',
    danger: true,
    fields: [],
    parts: () => ({
      changes: say(
        `No more notifications will be sent to ${shown}`,
        isLast ? `After this, ${noChannelText}` : '',
      ),
      undo: say('skep alert add URL; you will need to enter the URL again'),
    }),
    act: () => [call('remove', 'removeAlertChannel', { params: { name } }, true)],
    command: () => `skep alert rm ${name}`,
    done: () => `removed channel ${name}`,
  });
}

const words = (...all: (string | undefined)[]): string =>
  ['skep', 'alert', ...all.flatMap((word) => (word ? shellWord(word) : []))].join(' ');

/** @param initial the initial target, or '' for all alerts */
export const muteDialog = (initial: string): Page =>
  actionDialog({
    title: 'Mute alerts',
    verb: 'Mute',
    danger: false,
    fields: [
      {
        id: 'time',
        label: 'for',
        initial: '1h',
        problem: (text) =>
          deadlineOf(text) ? undefined : 'use a duration such as 30m, 2h or 7d (maximum 30d)',
      },
      {
        id: 'target',
        label: 'about',
        initial,
        problem: (text) => (/\s/.test(text) ? 'must be a single word' : undefined),
      },
    ],
    parts: ({ target }) => ({
      changes: say(
        target
          ? `New alerts for ${target} will be muted`
          : 'All new alerts will be muted. To mute only some, enter an application, service, host or volume',
        'Unresolved problems are reported when the mute expires',
      ),
      undo: say(words('unmute', target)),
    }),
    act: ({ target, time = '' }) => [
      call(
        'mute',
        'muteAlerts',
        { body: { target: target || undefined, forMs: deadlineOf(time) ?? 0 } },
        true,
      ),
    ],
    command: ({ target, time }) => words('mute', target, '--for', time),
    done: ({ target, time }) => `muted ${mutedText({ target: target || undefined })} for ${time}`,
  });

export const unmuteDialog = ({ target }: Mute): Page =>
  actionDialog({
    title: target === undefined ? 'Remove all mutes' : `Unmute ${target}`,
    verb: 'Unmute',
    danger: false,
    fields: [],
    parts: () => ({ changes: say(`Skep will resume sending ${mutedText({ target })}`) }),
    act: () => [call('unmute', 'unmuteAlerts', { query: { target } }, true)],
    command: () => words('unmute', target),
    done: () => `unmuted ${mutedText({ target })}`,
  });
