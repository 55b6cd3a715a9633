import type { AlertMessage } from '../../../src/api/alerts/alert-message.ts';

export const anAlert = (changes: Partial<AlertMessage> = {}): AlertMessage => ({
  id: 'lrp.down shop.web/1',
  state: 'firing',
  cluster: 'prod',
  server: 'host-a',
  at: Date.UTC(2026, 2, 1, 3, 5),
  code: 'lrp.down',
  subject: 'shop-web',
  severity: 'error',
  applications: ['shop'],
  title: 'shop-web is down',
  text: 'Exited with status 1',
  hint: 'skep why shop-web',
  affected: [],
  since: Date.UTC(2026, 2, 1, 3, 0),
  lastLines: ['starting', 'no database'],
  ...changes,
});

/** An alert with `text` in every field that a user or container controls. */
export const alertFullOf = (text: string): AlertMessage =>
  anAlert({
    id: text,
    cluster: text,
    server: text,
    subject: text,
    applications: [text],
    title: text,
    text,
    hint: text,
    affected: Array.from({ length: 30 }, () => text),
    lastLines: Array.from({ length: 30 }, () => text),
  });
