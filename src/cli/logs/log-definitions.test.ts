/** During an update, `skep logs` and `skep ps` distinguish the old instance from its replacement. */

import { expect, test } from 'vitest';
import { buildActual, buildDesired } from '../../../test/kit/builders.ts';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import { eventually } from '../../../test/kit/wait.ts';
import { packFrame } from '../../api/cells/stream-frames.ts';
import { sidecarsSchema } from '../../model/sidecar.ts';

const fixture = cliFixture();
const frame = (channel: 'stdout' | 'control', value: object): Uint8Array =>
  packFrame(channel, Buffer.from(JSON.stringify(value)));

test('labels lines from an instance and its replacement with their versions', async () => {
  const running = { state: 'RUNNING', cellId: 'c-1', routable: true } as const;
  await fixture.seed({
    desired: [buildDesired({ generation: 2 })],
    actual: [
      buildActual({ ...running, instanceGuid: 'old', presence: 'EVACUATING' }),
      buildActual({ ...running, instanceGuid: 'new', definition: 2 }),
    ],
  });
  const run = fixture.start(['logs', '-f', 'web']);
  await eventually(() => expect(fixture.api.opened).toHaveLength(2));
  for (const { cell, request } of fixture.api.opened) {
    const text = request.kind === 'logs' ? request.instanceGuid : '';
    await cell.send(frame('control', { kind: 'opened' }));
    await cell.send(frame('stdout', { at: 1, text }));
  }
  await eventually(() => expect(run.out.text).toContain('web/0 c-1 version 1 | old\n'));
  await eventually(() => expect(run.out.text).toContain('web/0 c-1 version 2 | new\n'));
  run.signal('SIGINT');
  await run.code;
});

test('`skep ps` does not mention a drain for an instance replaced by an update', async () => {
  const old = buildActual({ state: 'RUNNING', cellId: 'c-1', routable: true, presence: 'EVACUATING' });
  await fixture.seed({ desired: [buildDesired({ generation: 2 })], actual: [old] });
  const run = fixture.start(['ps', 'web']);
  await run.code;
  expect(run.out.text).toContain('kept until its replacement is ready');
  expect(run.out.text).not.toContain('drain');
});

test.each([
  [['web'], ['web/0 main', 'web/0:vpn vpn']],
  [['web:vpn'], ['web/0:vpn vpn']],
  [['web', '--main'], ['web/0 main']],
])('`skep logs -f %j` follows the containers of an instance with a sidecar', async (words, lines) => {
  await fixture.seed({
    desired: [buildDesired({ sidecars: sidecarsSchema.parse([{ name: 'vpn', image: 'vpn' }]) })],
    actual: [buildActual({ state: 'RUNNING', cellId: 'c-1', routable: true, instanceGuid: 'i' })],
  });
  const run = fixture.start(['logs', '-f', ...words]);
  await eventually(() => expect(fixture.api.opened).toHaveLength(lines.length));
  for (const { cell, request } of fixture.api.opened) {
    await cell.send(frame('control', { kind: 'opened' }));
    await cell.send(frame('stdout', { at: 1, text: (request.kind === 'logs' && request.sidecar) || 'main' }));
  }
  const printed = () =>
    run.out.text
      .replaceAll(/ +c-1 +\|/g, '')
      .trim()
      .split('\n')
      .sort();
  await eventually(() => expect(printed()).toEqual(lines));
  run.signal('SIGINT');
  await run.code;
});

test('logs and sidecar exec work while the main container waits for the sidecar', async () => {
  await fixture.seed({
    desired: [buildDesired({ sidecars: sidecarsSchema.parse([{ name: 'vpn', image: 'vpn' }]) })],
    actual: [buildActual({ state: 'CLAIMED', cellId: 'c-1', instanceGuid: 'i' })],
  });
  const missing = { kind: 'error', code: 'NotRunning', message: 'its container does not exist' };
  const run = fixture.start(['logs', 'web']);
  await eventually(() => expect(fixture.api.opened).toHaveLength(2));
  for (const { cell, request } of fixture.api.opened) {
    if (request.kind === 'logs' && request.sidecar === 'vpn') {
      await cell.send(frame('control', { kind: 'opened' }));
      await cell.send(frame('stdout', { at: 1, text: 'AUTH_FAILED' }));
      await cell.send(frame('control', { kind: 'exit' }));
    } else await cell.send(frame('control', missing));
    cell.close(1000, '');
  }
  expect([await run.code, run.err.text]).toEqual([0, expect.not.stringContaining('does not exist')]);
  expect(run.out.text).toContain('AUTH_FAILED');
  const exec = fixture.start(['exec', 'web:vpn', '--', 'id']);
  await eventually(() =>
    expect(fixture.api.opened[2]?.request).toMatchObject({ kind: 'exec', sidecar: 'vpn' }),
  );
  await fixture.api.opened[2]?.cell.send(frame('control', missing));
  await exec.code;
});
