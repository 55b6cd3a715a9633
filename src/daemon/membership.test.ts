import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { silentLog } from '../base/log.ts';
import { writeClusterId } from './data-directory.ts';
import { checkMembership, membershipPath, recordMembership } from './membership.ts';

function installedHost() {
  const root = mkdtempSync(join(tmpdir(), 'skep-membership-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const [config, dataDir] = [join(root, 'etc/skep/agent.yaml'), join(root, 'data')];
  for (const directory of ['etc/skep', 'var/lib/skep-install', 'data/etcd/data/member/wal'])
    mkdirSync(join(root, directory), { recursive: true });

  const path = membershipPath(config, {}, dataDir);
  writeClusterId(dataDir, 'skep-real');
  recordMembership(path, 'skep-real', silentLog);
  const start = (settings = {}) =>
    checkMembership(path, { dataDir, server: true, join: [], etcdEndpoints: [], ...settings });
  return { root, config, dataDir, path, start };
}

test("only the installed agent uses the installer's directory", () => {
  const { root, config, dataDir, path } = installedHost();
  expect(path).toBe(join(root, 'var/lib/skep-install/cluster-id'));
  expect(dirname(membershipPath(config, { dataDir }, dataDir))).toBe(dirname(config));
});

test.each(['.', 'etcd'])('a server without the directory %s can only rejoin', (missing) => {
  const { dataDir, start } = installedHost();
  expect(start).not.toThrow();

  rmSync(join(dataDir, missing), { recursive: true });
  expect(start).toThrow('belongs to cluster skep-real, but the cluster state is missing');
  expect(() => start({ join: ['b:7400'] })).not.toThrow();
});

test('an empty record prevents a new cluster until it is deleted', () => {
  const { dataDir, path, start } = installedHost();
  writeFileSync(path, '');
  expect(start).not.toThrow();

  rmSync(dataDir, { recursive: true });
  expect(start).toThrow('belongs to a cluster');
  rmSync(path);
  expect(start).not.toThrow();
});

test('another cluster in the data directory is accepted only after a restore', () => {
  const { dataDir, start } = installedHost();
  writeClusterId(dataDir, 'skep-stray');
  expect(start).toThrow('contains cluster skep-stray');

  writeClusterId(dataDir, 'skep-restored', { isRestored: true });
  expect(start).not.toThrow();
});
