/** Makes the messages of alerts. */
import type { AlertMessage } from '../../../api/alerts/alert-message.ts';
import type { Millis } from '../../../model/ids.ts';

export interface Origin {
  readonly clusterId: string;
  readonly server: string;
  readonly now: Millis;
}

const headOf = ({ clusterId, server, now }: Origin) => ({
  cluster: clusterId,
  server,
  at: now,
  lastLines: [],
});

/** A message that is about no problem. */
export const ownMessage = (origin: Origin, id: string, text: string): AlertMessage => ({
  ...headOf(origin),
  id,
  state: 'test',
  code: 'alert.test',
  severity: 'warning',
  applications: [],
  title: 'Skep can reach this channel',
  text,
  affected: [],
});
