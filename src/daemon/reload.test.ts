import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { silentLog } from '../base/log.ts';
import { systemClock } from '../base/node/system-clock.ts';
import { readAgentConfig } from './agent-config-file.ts';
import { askToReload, reloadOnSignal } from './reload.ts';

/** The test process acts as the agent. */
function agent() {
  const folder = mkdtempSync(join(tmpdir(), 'skep-reload-'));
  const file = join(folder, 'agent.yaml');
  const load = () => readAgentConfig(file, { socket: join(folder, 'skep.sock') });
  writeFileSync(file, 'cell: {allowFolders: [/old], labels: {a: "1", b: "2"}}');
  const settings = reloadOnSignal(load(), load, silentLog);
  onTestFinished(() => {
    settings.close();
    rmSync(folder, { recursive: true });
  });
  const reload = (text: string, check = load): Promise<string> => {
    writeFileSync(file, text);
    return askToReload(process.pid, check, systemClock);
  };
  return { settings, reload, first: load() };
}

test('applies permission changes and notifies the cell', async () => {
  const { settings, reload } = agent();
  const seen: unknown[] = [];
  settings.onChange(() => seen.push(settings.now().allowFolders));
  const text = 'cell: {allowFolders: [/new], allowPrivileged: true, labels: {b: "2", a: "1"}}';
  expect(await reload(text)).toBe('Applied cell.allowPrivileged, cell.allowFolders.');
  expect(seen).toEqual([['/new']]);
  expect(await reload(text)).toBe('No new settings were applied.');
});

test('applies what it can, and lists the settings that need a restart on every reload', async () => {
  const { settings, reload } = agent();
  const text = 'logLevel: debug\ncell: {allowFolders: [/new]}';
  await expect(reload(text)).rejects.toThrow(
    'cell.allowFolders. These settings require a restart: logLevel, cell.labels',
  );
  expect(settings.now().allowFolders).toEqual(['/new']);
  await expect(reload(text)).rejects.toThrow('These settings require a restart: logLevel, cell.labels');
});

test('an invalid file changes nothing, even if only the agent detects the error', async () => {
  const { settings, reload, first } = agent();
  const text = 'cell:\n  allowFolders: [/new]\n  allowCapabilities: [FLY]';
  const refusal = {
    message: expect.stringContaining('agent.yaml:3: cell.allowCapabilities'),
    hint: expect.stringContaining('still using its previous configuration'),
  };
  await expect(reload(text)).rejects.toMatchObject(refusal);
  await expect(reload(text, () => first)).rejects.toMatchObject(refusal);
  expect(settings.now().allowFolders).toEqual(['/old']);
});
