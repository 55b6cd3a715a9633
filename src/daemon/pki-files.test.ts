import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { silentLog } from '../base/log.ts';
import { systemClock } from '../base/node/system-clock.ts';
import { systemRng } from '../base/node/system-rng.ts';
import { preparePki } from './certificates.ts';
import type { BaseContext } from './context.ts';
import { checkAgentConfig } from './core/agent-config.ts';
import { PkiDirectory } from './pki-files.ts';

async function founder() {
  const dataDir = mkdtempSync(join(tmpdir(), 'skep-pki-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const checked = checkAgentConfig({ name: 'h1', dataDir, address: '127.0.0.1' });
  if (!checked.ok) throw new Error(checked.problems[0]?.reason);
  const context = { config: checked.config, log: silentLog, clock: systemClock, rng: systemRng };
  const start = () => preparePki(context as BaseContext, new AbortController().signal);
  await start();
  return { start, folder: new PkiDirectory(dataDir), at: (name: string) => join(dataDir, 'pki', name) };
}

test.each(['store.pem', 'store-ca.pem'])('rewrites an empty %s at startup', async (name) => {
  const { start, at } = await founder();
  const whole = readFileSync(at(name), 'utf8');
  writeFileSync(at(name), '');
  await start();
  expect(readFileSync(at(name), 'utf8')).toBe(whole);
});

test('treats a torn joining.json as missing', async () => {
  const { folder, at } = await founder();
  writeFileSync(at('joining.json'), '{"ke');
  expect(folder.readJoining()).toBeUndefined();
});

test('does not create a second cluster if host.json is torn', async () => {
  const { start, at } = await founder();
  writeFileSync(at('host.json'), '');
  await expect(start()).rejects.toMatchObject({ hint: expect.stringContaining('troubleshooting.md') });
});
