/** The dialogs that test or remove a channel, and that begin or end a mute. */
import type { ChannelView } from '../../../api/alerts/alert-routes.ts';
import { mutedText, noChannelText, reachesNobody } from '../../../api/alerts/alert-text.ts';
import { shellWord } from '../../../base/core/text.ts';
import type { Mute } from '../../../model/alert.ts';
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
      const page = refusalPage(title, `The test from ${server} failed: ${failure}`);
      if (failure !== undefined) return { page };
      const text = `${name} accepted the test from ${server}`;
      return { page, effects: [{ do: 'close' }, { do: 'flash', level: 'info', text }] };
    },
  });
}

export function removeDialog({ name, shown, kind }: ChannelView, all: readonly ChannelView[]): Page {
  const isLast = kind !== 'heartbeat' && reachesNobody(all.filter((one) => one.name !== name));
  return actionDialog({
    title: `Remove channel ${name}`,
    verb: 'Remove',
    danger: true,
    fields: [],
    parts: () => ({
      changes: say(`Skep sends nothing to ${shown} any more`, isLast ? `Then ${noChannelText}` : ''),
      undo: say('skep alert add URL; Skep does not keep the URL'),
    }),
    act: () => [call('remove', 'removeAlertChannel', { params: { name } }, true)],
    command: () => `skep alert rm ${name}`,
    done: () => `channel ${name} is removed`,
  });
}

const words = (...all: (string | undefined)[]): string =>
  ['skep', 'alert', ...all.flatMap((word) => (word ? shellWord(word) : []))].join(' ');

/** @param initial '' for everything */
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
        problem: (text) => (deadlineOf(text) ? undefined : 'such as 30m, 2h or 7d; at most 30d'),
      },
      {
        id: 'target',
        label: 'about',
        initial,
        problem: (text) => (/\s/.test(text) ? 'one word' : undefined),
      },
    ],
    parts: ({ target }) => ({
      changes: say(
        target
          ? `Skep sends no new alerts about ${target}`
          : 'Skep sends no new alerts at all. To mute less, name an application, LRP, host or volume',
        'A problem that still lasts when the mute ends is sent then',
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
    title: target === undefined ? 'End all mutes' : `End the mute of ${target}`,
    verb: 'Unmute',
    danger: false,
    fields: [],
    parts: () => ({ changes: say(`Skep sends ${mutedText({ target })} again`) }),
    act: () => [call('unmute', 'unmuteAlerts', { query: { target } }, true)],
    command: () => words('unmute', target),
    done: () => `Skep sends ${mutedText({ target })} again`,
  });
