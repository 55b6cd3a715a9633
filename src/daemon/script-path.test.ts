import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { defaultEtcd } from './script-path.ts';

test('prefers the bundled etcd over the one on the PATH', () => {
  const release = mkdtempSync(join(tmpdir(), 'skep-release-'));
  onTestFinished(() => rmSync(release, { recursive: true }));
  expect(defaultEtcd(join(release, 'skep.mjs'))).toBe('etcd');
  writeFileSync(join(release, 'etcd'), '');
  expect(defaultEtcd(join(release, 'skep.mjs'))).toBe(join(release, 'etcd'));
});
