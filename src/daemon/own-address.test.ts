import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { runCli } from '../../test/kit/cli/cli-run.ts';
import { virtualClock } from '../../test/kit/virtual-clock.ts';
import { silentLog } from '../base/log.ts';
import { type AgentConfigInput, checkAgentConfig } from './core/agent-config.ts';
import { untilOwnAddress } from './own-address.ts';

/** Reserved for documentation, so no host has it. The tests only try to bind it. */
const absent = '192.0.2.9';

let dataDir: string;
beforeEach(() => {
  dataDir = mkdtempSync(join(tmpdir(), 'skep-address-'));
});
afterEach(() => rmSync(dataDir, { recursive: true }));

function host(more: Partial<AgentConfigInput>) {
  const checked = checkAgentConfig({ name: 'h1', dataDir, socket: join(dataDir, 'skep.sock'), ...more });
  if (!checked.ok) throw new Error(checked.problems[0]?.reason);
  return { config: checked.config, clock: virtualClock(), log: { ...silentLog, warn: vi.fn() } };
}

test('a server reports its missing address in the log and to commands until it is stopped', async () => {
  const context = host({ address: absent });
  const stop = new AbortController();
  const waiting = untilOwnAddress(context, stop.signal);
  await expect
    .poll(() => context.log.warn)
    .toHaveBeenCalledWith('agent.waits_for_address', expect.anything());
  const asked = runCli(['status'], { server: context.config.socket });
  expect(await asked.code).toBe(7);
  expect(asked.err.text).toContain(`the agent on h1 is waiting for address ${absent}`);
  stop.abort(new Error('stopped'));
  await expect(waiting).rejects.toThrow('stopped');
});

test('continues once the address appears, and frees the socket for the API', async () => {
  const context = host({ address: absent });
  let isUp = false;
  const waiting = untilOwnAddress(context, new AbortController().signal, async () => isUp);
  await expect.poll(() => context.clock.pendingTimers).toBe(1);
  await context.clock.advance(600_000);
  expect(existsSync(context.config.socket)).toBe(true);
  isUp = true;
  await context.clock.advance(1_000);
  await waiting;
  expect(existsSync(context.config.socket)).toBe(false);
});

test.each([
  ['a server that has its address', { address: '127.0.0.1' }],
  ['a cell, which does not listen,', { address: absent, server: false, join: ['127.0.0.1:7400'] }],
])('%s does not wait for its address', async (_name, settings) => {
  const context = host(settings);
  await untilOwnAddress(context, new AbortController().signal);
  expect(context.log.warn).not.toHaveBeenCalled();
});
