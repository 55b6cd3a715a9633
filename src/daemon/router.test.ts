import { expect, test } from 'vitest';
import type { AgentConfig } from './core/agent-config.ts';
import { networkDoctor } from './router.ts';

const onLoopback = (services: boolean) =>
  networkDoctor(
    { address: '127.0.0.1', dataDir: '/nowhere', cell: { services } } as AgentConfig,
    undefined,
    new AbortController().signal,
  );

test('the doctor warns about a loopback address unless service networking is off', async () => {
  expect(await onLoopback(true)).toMatchObject([
    { id: 'network.address', verdict: 'warn', remedy: expect.stringContaining('--advertise-addr') },
  ]);
  expect(await onLoopback(false)).toEqual([]);
});
