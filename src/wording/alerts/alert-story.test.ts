import { expect, test } from 'vitest';
import type { AlertMessage } from '../../api/alerts/alert-message.ts';
import { alertStory } from './alert-story.ts';

const since = Date.parse('2026-03-01T03:12:04.250Z');

test.each([
  ['lrp.unhealthy', 'web', 'skep why web --at 2026-03-01T03:12:05Z'],
  ['instance.stuck', 'web:2', 'skep why web --at 2026-03-01T03:12:05Z'],
  ['schedule.failed', 'dump', 'skep why dump --kind schedule --at 2026-03-01T03:12:05Z'],
  ['disk.full', 'db:/var', 'skep why db --kind cell --at 2026-03-01T03:12:05Z'],
  ['lrp.unhealthy', '*:error', undefined],
  ['cell.lost', 'a\n; rm', undefined],
  ['certificate.unhealthy', 'shop', undefined],
  ['alert.test', undefined, undefined],
])('builds the timeline command, if any, for %s with subject %j', (code, subject, command) =>
  expect(alertStory({ code, subject, since, at: since + 60_000 } as AlertMessage)).toBe(command),
);
