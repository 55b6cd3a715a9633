/** A server response about alerts, for terminal UI tests. */
import type { RouteOutput } from '../../../src/api/endpoints.ts';
import { clusterNow } from './tui-cluster.ts';

const ago = (minutes: number): number => clusterNow - minutes * 60_000;
const channel = {
  applications: [],
  severity: 'warning' as const,
  addedAt: ago(3_000),
  addedBy: 'ann',
  waiting: 0,
};

export const alertsAnswer: RouteOutput<'listAlerts'> = {
  firing: [
    {
      code: 'lrp.down',
      subject: 'shop_web',
      severity: 'error',
      applications: ['shop'],
      title: 'shop_web is down',
      text: 'Exited with status 1: \u001b[2Jno database',
      hint: 'skep why shop_web',
      affected: [],
      since: ago(5),
      isMuted: false,
      sentTo: ['phone'],
      waitsFor: ['mail'],
      isEnding: false,
    },
  ],
  channels: [
    {
      ...channel,
      name: 'phone',
      kind: 'ntfy',
      shown: 'https://ntfy.example.com/...',
      health: 'ok',
      sentAt: ago(4),
    },
    {
      ...channel,
      name: 'mail',
      kind: 'mail',
      shown: 'smtp://mail.example.com',
      health: 'failing',
      failure: { since: ago(4), reason: 'no response within 15 s' },
      waiting: 1,
    },
  ],
  mutes: [{ target: 'host-c', at: ago(10), until: ago(-50), by: 'ann', reason: 'new disk' }],
};
