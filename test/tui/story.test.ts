/** Tests a crash timeline in the real program, opened from an event in an 80×24 pseudo-terminal and from the CLI. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { ClusterEvent } from '../../src/model/event.ts';
import { encode } from '../../src/store/core/codec.ts';
import { eventKey } from '../../src/store/core/keys.ts';
import { type ApiServer, startApiServer } from '../kit/api-server.ts';
import { skepProgram } from '../kit/program.ts';
import { openTerminal } from '../kit/tui/pty.ts';

const at = (time: string): number => Date.parse(`2020-03-01T${time}Z`);
const differences = [{ field: 'image', before: 'web:1', after: 'web:2\u001b[2J' }];
const events: ClusterEvent[] = [
  {
    v: 1,
    at: at('03:05:00'),
    type: 'lrp.changed',
    subject: 'web',
    message: 'update',
    actor: 'bob',
    cause: { code: 'update', previous: 1, definition: 2, differences },
  },
  {
    v: 1,
    at: at('03:12:04'),
    type: 'instance.crashed',
    subject: 'web/0',
    message: 'Exited with status 137',
    cellId: 'a',
    cause: { code: 'out-of-memory', status: 137 },
  },
];

let server: ApiServer;
let env: { readonly HOME: string } & NodeJS.ProcessEnv;
beforeAll(async () => {
  server = await startApiServer();
  await server.seed({
    puts: events.map((one) => ({ key: eventKey(one.at, 'x'), value: encode('event', one) })),
  });
  const HOME = mkdtempSync(join(tmpdir(), 'skep-tui-home-'));
  env = { SKEP_SERVER: server.listening.address, HOME, LANG: 'C.UTF-8', TZ: 'Europe/Berlin' };
});
afterAll(async () => {
  await server.close();
  rmSync(env.HOME, { recursive: true, force: true });
});

test('W on an event shows its timeline, with the conclusion on the first screen', async () => {
  const terminal = openTerminal(skepProgram, { columns: 80, rows: 24, env });
  onTestFinished(() => terminal.close());
  await terminal.untilScreen(/events/);
  terminal.type(':events\r');
  await terminal.untilScreen(/>.*instance\.crashed[\s\S]*W why/);
  terminal.type('W');
  const screen = await terminal.untilScreen(/web\/0 was OOM-killed at 04:12:04 on a/);
  expect(screen).toContain('image web:1 → web:2');
  await terminal.untilScreen(/skep logs web\/0 -n 100 --until 2020-03-01T03:12:04Z/);
  terminal.type('\u001b');
  await terminal.untilScreen(/instance\.crashed/);
});

async function skep(...words: string[]): Promise<string> {
  const [command, ...args] = skepProgram;
  return (await promisify(execFile)(command, [...args, ...words], { env: { ...process.env, ...env } }))
    .stdout;
}

test('the commands accept local times and escape their output', async () => {
  const [page, list] = await Promise.all([
    skep('why', 'web', '--at', '2020-03-01T04:12'),
    skep('events', '--since', '2020-03-01T04:00', '--until', '04:10', '-o', 'json'),
  ]);
  expect(page).toMatch(/^web at 2020-03-01 04:12:00 UTC\+01:00\n {2}web\/0 was OOM-killed/);
  expect(page).toContain('web:2^[[2J');
  expect(JSON.parse(list)).toMatchObject([{ type: 'lrp.changed' }]);
});
