import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { silentLog } from '../base/log.ts';
import { rebootNeededFor } from './host/host-rebooter.ts';
import { answerReboot } from './reboots.ts';

test.each([
  [true, true, 'now', 'rebooted'],
  [true, true, 'earlier', 'nothing'],
  [false, true, 'now', 'refused'],
  [true, false, 'now', 'refused'],
])(
  'reboot allowed: %s, systemd: %s, requested boot ID: %s, result: %s',
  async (allowReboot, hasSystemd, hostBoot, end) => {
    const reboot = vi.fn(async () => undefined);
    const rebooter = {
      hostBoot: 'now',
      hasSystemd,
      uptimeMs: () => 0,
      neededFor: async () => undefined,
      reboot,
    };
    const parts = { rebooter, config: { allowReboot }, log: silentLog };
    const answer = await answerReboot(parts, { kind: 'reboot', order: { hostBoot, by: 'ann' } }).catch(
      () => undefined,
    );
    expect([answer === undefined, reboot.mock.calls.length]).toEqual([
      end === 'refused',
      Number(end === 'rebooted'),
    ]);
  },
);

test.each<[Record<string, string>, string | undefined]>([
  [{}, undefined],
  [{ 'run/reboot-required': '' }, '/run/reboot-required'],
  [{ 'run/reboot-required': '', 'run/reboot-required.pkgs': 'libc6\ndbus\nlibc6\n' }, 'libc6, dbus'],
  [{ 'boot/vmlinuz-6.1.0-9-amd64': '', 'boot/vmlinuz-6.1.0-8-amd64': '' }, undefined],
  [{ 'boot/vmlinuz-6.1.0-9-amd64': '', 'boot/vmlinuz-6.1.0-10-amd64': '' }, 'kernel 6.1.0-10-amd64'],
  [{ 'boot/vmlinuz-6.1.0-10-rt-amd64': '' }, undefined],
])('detects whether a reboot is required, given %j', async (files, needed) => {
  const root = mkdtempSync(join(tmpdir(), 'skep-reboot-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  expect(await rebootNeededFor(root, '6.1.0-9-amd64')).toBe(needed);
});
