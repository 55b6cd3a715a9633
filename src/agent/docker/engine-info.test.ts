import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { Engine } from './engine.ts';
import { containersPath, hasProjectQuota, networkObstacle, placementFacts } from './engine-info.ts';

const mounts = [
  '/dev/a / ext4 rw 0 0',
  '/dev/b /var/lib/docker xfs rw,relatime,prjquota 0 0',
  '/dev/c /var/lib/docker2 xfs rw,noquota 0 0',
  '/dev/d /data xfs rw,pquota,inode64 0 0',
  '/dev/e /data/ext ext4 rw,prjquota 0 0',
].join('\n');

test.each([
  ['/var/lib/docker', true],
  ['/var/lib/docker/x', true],
  ['/var/lib/docker2', false],
  ['/var/lib', false],
  ['/data/docker', true],
  ['/data/ext/docker', false],
])('%s is on XFS with project quotas: %s', (path, answer) => {
  expect(hasProjectQuota(mounts, path)).toBe(answer);
});

test("finds container data in the engine's root directory, or in containerd's with the containerd store", async () => {
  const folder = mkdtempSync(join(tmpdir(), 'skep-root-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const settings = join(folder, 'config.toml');
  const graph = { DockerRootDir: folder, Driver: 'overlay2', DriverStatus: [['Backing Filesystem', 'xfs']] };
  expect(await containersPath(graph, settings)).toBe(folder);
  const snapshots = 'io.containerd.snapshotter.v1';
  const newer = { ...graph, Driver: 'overlayfs', DriverStatus: [['driver-type', snapshots]] };
  expect(await containersPath(newer, settings)).toBe('/var/lib/containerd');
  writeFileSync(settings, 'version = 3\nroot = "/big/containerd"\n[plugins]\n  root = "/other"\n');
  expect(await containersPath(newer, settings)).toBe('/big/containerd');
  const own = join(folder, 'containerd/daemon');
  mkdirSync(join(own, `${snapshots}.overlayfs`), { recursive: true });
  expect(await containersPath(newer, settings)).toBe(own);
});

test('sorts runtimes and volume drivers, and defaults to empty lists', () => {
  const info = { Runtimes: { runsc: {}, runc: {} }, Plugins: { Volume: ['nfs', 'local'] } };
  expect(placementFacts(info)).toEqual({ runtimes: ['runc', 'runsc'], volumeDrivers: ['local', 'nfs'] });
  expect(placementFacts({ Runtimes: null, Plugins: { Volume: null } })).toEqual({
    runtimes: [],
    volumeDrivers: [],
  });
});

test('application networks require rootful Docker on the same host', async () => {
  const { signal } = new AbortController();
  const ask = (changes: { address?: Engine['address']; version?: object; info?: object }) => {
    const { address = { kind: 'socket', path: '/x.sock' }, version = {}, info = {} } = changes;
    const getJson = async (_: unknown, path: string) => (path === '/version' ? version : info);
    return networkObstacle({ address, getJson } as unknown as Engine, signal);
  };
  const tcp = (host: string) => ({ address: { kind: 'tcp' as const, host, port: 2375 } });
  expect(await ask({ info: { SecurityOptions: ['name=seccomp,profile=default'] } })).toBeUndefined();
  expect(await ask(tcp('127.0.0.1'))).toBeUndefined();
  expect(await ask(tcp('docker.example.org'))).toContain('on another host: tcp://docker.example.org:2375');
  expect(await ask({ version: { Version: '5.4.2', Components: [{ Name: 'Podman Engine' }] } })).toBe(
    'the container engine is podman 5.4.2, but Docker is required',
  );
  expect(await ask({ info: { SecurityOptions: ['name=rootless'] } })).toContain('in rootless mode');
});
