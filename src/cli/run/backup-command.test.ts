/** Tests `skep backup save` against a frozen server that accepts connections but never responds. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { runCli } from '../../../test/kit/cli/cli-run.ts';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { eventually } from '../../../test/kit/wait.ts';

let frozen: Server;
let folder: string;
const sockets = new Set<Socket>();

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'skep-save-'));
  frozen = createServer((socket) => {
    sockets.add(socket);
    socket.on('error', () => undefined);
  });
  await new Promise<void>((resolve) => frozen.listen(0, '127.0.0.1', resolve));
});
afterEach(async () => {
  for (const socket of sockets) socket.destroy();
  sockets.clear();
  await new Promise((resolve) => frozen.close(resolve));
  rmSync(folder, { recursive: true });
});

test.each([
  ["to the server's backup directory", () => []],
  ['to a local file', () => [join(folder, 'new.skep-backup')]],
])('saving %s fails within seconds with a reason and leaves no file', async (_where, file) => {
  const clock = virtualClock();
  const server = `127.0.0.1:${(frozen.address() as AddressInfo).port}`;
  const run = runCli(['backup', 'save', ...file()], { server, clock });
  await eventually(() => expect(sockets.size).toBeGreaterThan(0));
  await clock.advance(20_000);
  expect(await run.code).toBe(7);
  expect(run.err.text).toContain(`${server} did not respond within`);
  expect(readdirSync(folder)).toEqual([]);
});
