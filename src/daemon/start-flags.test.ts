import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { because } from '../../test/kit/skips.ts';
import { silentLog } from '../base/log.ts';
import { defaultConfigPath, keepStartFlags, loadHostConfig, loadStartedConfig } from './agent-config-file.ts';

const dataDir = mkdtempSync(join(tmpdir(), 'skep-flags-'));
afterAll(() => rmSync(dataDir, { recursive: true }));

test("the last start's flags override the settings, unless flags.json is damaged", () => {
  const path = join(dataDir, 'agent.yaml');
  writeFileSync(path, `dataDir: ${dataDir}`);
  const plain = loadStartedConfig(path);
  const flags = { server: false, address: '10.0.0.9', join: ['10.0.0.1:7400'] };
  keepStartFlags(dataDir, flags, silentLog);
  expect(loadStartedConfig(path)).toMatchObject(flags);
  keepStartFlags(dataDir, {}, silentLog);
  expect(loadStartedConfig(path)).toEqual(plain);
  writeFileSync(join(dataDir, 'flags.json'), '{"addr');
  expect(loadStartedConfig(path)).toEqual(plain);
});

const hasAgent =
  existsSync(defaultConfigPath) || existsSync(join(loadStartedConfig(undefined).dataDir, 'flags.json'));

test.skipIf(because(hasAgent ? 'this machine has an agent' : undefined))(
  'requires a flag to treat a machine without an agent as a host',
  () => {
    expect(() => loadHostConfig({}, 'log in')).toThrow('no agent is installed on this machine');
    expect(loadHostConfig({ dataDir }, 'log in').dataDir).toBe(dataDir);
  },
);
