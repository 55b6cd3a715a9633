/**
 * Performs an update with keystrokes in a real pseudo-terminal, against the real program and API. The test writes the
 * records that the brain and cell would.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { ProcessGuid } from '../../src/model/ids.ts';
import { endRollout, type Rollout } from '../../src/model/rollout.ts';
import { encodeAt, type RecordValue } from '../../src/store/core/codec.ts';
import { actualKey, rolloutKey } from '../../src/store/core/keys.ts';
import { type ApiServer, startApiServer } from '../kit/api-server.ts';
import { buildActual, buildCell, buildDesired, clusterRecords } from '../kit/builders.ts';
import { skepProgram } from '../kit/program.ts';
import { openTerminal, type TestTerminal } from '../kit/tui/pty.ts';

const web = 'web' as ProcessGuid;
const running = { cellId: 'a', state: 'RUNNING', routable: true } as const;
const enter = '\r';
const backspace = '\x7f';

let server: ApiServer;
let home: string;
let terminal: TestTerminal;
beforeEach(async () => {
  server = await startApiServer();
  const platform = { os: 'linux', arch: 'x64' };
  server.heldImage = { id: 'local', isFromRegistry: false, entrypoint: [], volumes: [], platform };
  home = mkdtempSync(join(tmpdir(), 'skep-tui-home-'));
  const records = clusterRecords({
    desired: [buildDesired({ instances: 2, image: 'web:1' })],
    actual: [buildActual(running), buildActual({ ...running, index: 1 })],
    cells: [buildCell('a')],
  });
  await server.seed({ puts: records.map(([key, value]) => ({ key, value })) });
  const env = { SKEP_SERVER: server.listening.address, HOME: home, LANG: 'C.UTF-8' };
  terminal = openTerminal(skepProgram, { columns: 100, rows: 30, env });
});
afterEach(async () => {
  await terminal.close();
  await server.close();
  rmSync(home, { recursive: true, force: true });
});

const write = (key: string, noun: RecordValue) =>
  server.seed({ puts: [{ key, value: encodeAt(key, noun) }] });

/** The cell has started the replacement of this instance. */
const replace = (index: number, { id }: Rollout) =>
  write(actualKey(web, index, 'ordinary'), buildActual({ ...running, index, definition: 2, rollout: id }));

test('i changes the image, shows the plan first, and then how the update ends', async () => {
  await terminal.untilScreen(/web +2\/2/);
  terminal.type('i');
  await terminal.untilScreen(/image +web:1/);
  terminal.type(`${backspace}2${enter}`);
  await terminal.untilScreen(/image web:1 → web:2[\s\S]*\[ Update \]/);
  terminal.type(enter);
  await terminal.untilScreen(/version 1 to 2 +0 of 2 updated/);
  const rollout = server.replica.state.rollouts.get(web)?.value;
  if (rollout === undefined) throw new Error('no update has begun');
  await replace(0, rollout);
  await terminal.untilScreen(/1 of 2 updated/);
  await replace(1, rollout);
  await terminal.untilScreen(/2 of 2 updated/);
  await write(rolloutKey(web), endRollout(rollout, { done: 2, skipped: 0, of: 2 }, Date.now()));
  expect(await terminal.untilScreen(/Finished at \d\d:\d\d/)).toMatch(/image +web:1 +web:2/);
  terminal.type('\x1b');
  await terminal.untilScreen(/\[1:LRPs/);
});
