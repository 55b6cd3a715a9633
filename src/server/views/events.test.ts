import { expect, test } from 'vitest';
import { buildState } from '../../../test/kit/builders.ts';
import type { ClusterEvent } from '../../model/event.ts';
import { encode } from '../../store/core/codec.ts';
import { eventKey } from '../../store/core/keys.ts';
import { eventsSource } from './events.ts';

const whyOf = (event: Partial<ClusterEvent>): unknown => {
  const message = 'Exited with status 3; last output: mailer 3.2 | Error: cannot open /etc/mailer.conf';
  const crash: ClusterEvent = {
    v: 1,
    at: 1,
    type: 'instance.crashed',
    subject: 'mailer/0',
    message,
    ...event,
  };
  const state = buildState({ raw: { [eventKey(1, 'x')]: encode('event', crash) } });
  const [id = ''] = state.events.keys();
  return eventsSource().values(state, id)?.['why'];
};

test("describes a crash with the program's error line, from either the cause or the message", () => {
  const words = 'exit 3: cannot open /etc/mailer.conf';
  expect(whyOf({ cause: { code: 'exited', status: 3 } })).toBe(words);
  expect(whyOf({ cause: { code: 'exited', status: 3, line: 'no such file' } })).toBe('exit 3: no such file');
  expect(whyOf({ cause: { code: 'exited', status: 3 }, message: 'Exited with status 3' })).toBe('exit 3');
  expect(whyOf({ type: 'lrp.changed' })).toBe('');
});

test("an alert's row links to the subject of its problem", () => {
  const cause = { code: 'cell.lost', subject: 'a' };
  const sent: ClusterEvent = { v: 1, at: 1, type: 'alert.sent', subject: 'ops', message: 'sent', cause };
  const state = buildState({ raw: { [eventKey(1, 'x')]: encode('event', sent) } });
  const [id = ''] = state.events.keys();
  expect(eventsSource().values(state, id)?.['about']).toBe('cell:a');
});
