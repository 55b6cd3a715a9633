import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { runCli } from '../../../test/kit/cli/cli-run.ts';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';

test('completion gives up silently if the server does not respond', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const clock = virtualClock();
  const run = runCli(['__complete', 'scale', ''], {
    server: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    clock,
  });
  const [socket] = (await once(server, 'connection')) as [Socket];
  const closed = once(socket.resume(), 'close');
  await clock.advance(1_000);
  expect([await run.code, run.out.text, run.err.text]).toEqual([0, '', '']);
  // An open connection would keep the process alive, and the shell waiting.
  await closed;
}, 120_000);
