/** A long-running UI renews its certificates on time and reports failures after it closes. */
import { expect, test } from 'vitest';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import type { Context } from '../core/context.ts';
import { UiClients } from './ui-clients.ts';

const context = {
  v: 1,
  user: 'ada',
  servers: ['127.0.0.1:1'],
  ca: '',
  certificate: 'old',
  key: 'k',
} as unknown as Context;

function fixture(renewAt: number) {
  const clock = virtualClock();
  const asked: string[] = [];
  const said: string[] = [];
  const due = { ...context, renewAt: clock.now() + renewAt };
  const io = {
    clock,
    contexts: { read: () => undefined },
    makeRequest: async (user: string) => {
      asked.push(user);
      throw new Error('no entropy');
    },
    stderr: { write: (text: string) => said.push(text) > 0 },
  };
  const clients = new UiClients(io as never, new AbortController().signal);
  clients.client({ servers: context.servers, tls: { current: () => ({}) } } as never, {
    name: 'prod',
    context: due,
  });
  return { clock, asked, said, clients };
}

test('retries a failed renewal and reports the error when the UI closes', async () => {
  const { clock, asked, said, clients } = fixture(3_600_000);
  await clock.advance(3_000_000);
  expect(asked).toEqual([]);
  await clock.advance(1_800_000);
  expect(asked.length).toBeGreaterThan(1);
  expect(said).toEqual([]);
  clients.close();
  expect(said).toEqual([
    expect.stringContaining('could not renew the certificate for context prod: no entropy'),
  ]);
  expect(clock.pendingTimers).toBe(0);
});
