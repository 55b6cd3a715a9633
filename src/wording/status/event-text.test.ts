import { expect, test } from 'vitest';
import { eventText, summarizeMessage } from './event-text.ts';

test.each([
  [
    'Exited with status 3; last output: mailer 3.2 | Error: cannot open /etc/mailer.conf |   at main.js:3',
    'exit 3: cannot open /etc/mailer.conf',
  ],
  ['Exited with status 137 (out of memory)', 'exit 137 (out of memory)'],
  [
    'failed to create container: cannot pull image a/b:1: manifest unknown',
    'cannot pull image a/b:1: manifest unknown',
  ],
  ['failed: Exited with status 2', 'failed: exit 2'],
  ['running on host-a', 'running on host-a'],
])('%s', (message, text) => expect(summarizeMessage(message)).toBe(text));

test('prefers the output line chosen by the cell to a later one', () => {
  const message = 'Exited with status 3; last output: cannot open /etc/mailer.conf | mailer 3.2';
  const event = { type: 'instance.crashed', message } as const;
  const cause = { code: 'exited', status: 3 };
  expect(eventText({ ...event, cause: { ...cause, line: 'cannot open /etc/mailer.conf' } })).toBe(
    'exit 3: cannot open /etc/mailer.conf',
  );
  expect(eventText({ ...event, cause })).toBe('exit 3: mailer 3.2');
  expect(eventText({ ...event, message: 'x', cause: { code: 'image-not-found' } })).toBe('image not found');
  expect(eventText(event)).toBe('exit 3: mailer 3.2');
});
