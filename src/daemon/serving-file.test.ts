import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { silentLog } from '../base/log.ts';
import { type AgentConfigInput, checkAgentConfig } from './core/agent-config.ts';
import {
  readServing,
  repairServing,
  withClusterOverrides,
  writeServers,
  writeServing,
} from './serving-file.ts';

let dataDir: string;
beforeEach(() => {
  dataDir = mkdtempSync(join(tmpdir(), 'skep-serving-'));
});
afterEach(() => rmSync(dataDir, { recursive: true, force: true }));

const told = (more: Partial<AgentConfigInput>) => {
  const checked = checkAgentConfig({ name: 'h2', dataDir, address: '127.0.0.2', ...more });
  if (!checked.ok) throw new Error(checked.problems[0]?.reason);
  return withClusterOverrides(checked.config);
};
const serves = (is: boolean) => writeServing(dataDir, { v: 1, serves: is, reason: 'a test', at: 1 });
const joining = { join: ['127.0.0.1:7400'] };

it('with server: auto, creates a cluster if join is empty, and otherwise starts as a cell', () => {
  expect(told({ server: 'auto' })).toMatchObject({ server: true, join: [] });
  expect(told({ server: 'auto', ...joining })).toMatchObject({ server: false });
});

it('keeps its last assigned role across restarts', () => {
  serves(true);
  expect(told({ server: 'auto', ...joining }).server).toBe(true);
  serves(false);
  expect(told({ server: 'auto', ...joining }).server).toBe(false);
  expect(told({ server: true }).server).toBe(false);
});

it('server: false overrides the assigned role', () => {
  serves(true);
  expect(told({ server: false, ...joining }).server).toBe(false);
});

it('joins through discovered servers other than itself, so a returning first server creates no second cluster', () => {
  writeServers(dataDir, ['127.0.0.3:7400', '127.0.0.2:7400']);
  expect(told({ server: 'auto', ...joining }).join).toEqual(['127.0.0.1:7400', '127.0.0.3:7400']);
  expect(told({ server: true }).join).toEqual([]);
  serves(true);
  expect(told({ server: true }).join).toEqual(['127.0.0.3:7400']);
});

it.each(['', '{"v":1,"serv', '\0\0\0'])('treats a torn servers.json containing %j as missing', (left) => {
  writeFileSync(join(dataDir, 'servers.json'), left);
  expect(told({ server: 'auto', ...joining }).join).toEqual(joining.join);
});

describe.each(['', '{"v":1,"serv', '\0\0\0'])('a torn serving.json containing %j', (left) => {
  beforeEach(() => writeFileSync(join(dataDir, 'serving.json'), left));

  it('is rewritten with the server role if etcd data exists', () => {
    mkdirSync(join(dataDir, 'etcd/data/member/wal'), { recursive: true });
    const config = told({ server: 'auto', ...joining });
    expect(config.server).toBe(true);
    repairServing(config, silentLog, 7);
    expect(readServing(dataDir)).toMatchObject({ serves: true, at: 7 });
    // A failed trial promotion would move the data away.
    expect(readServing(dataDir)?.isTrial).toBeUndefined();
  });

  it('does not let a removed first server create a second cluster', () => {
    mkdirSync(join(dataDir, 'etcd/data.left-1/member/wal'), { recursive: true });
    expect(() => repairServing(told({ server: true }), silentLog, 7)).toThrow('no servers are listed in');
    writeServers(dataDir, joining.join);
    expect(told({ server: true })).toMatchObject({ server: false, ...joining });
    repairServing(told({ server: true }), silentLog, 7);
  });
});
