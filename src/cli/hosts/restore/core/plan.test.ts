import { expect, test } from 'vitest';
import { buildVolume } from '../../../../../test/kit/volumes/volume-play.ts';
import type { CellId } from '../../../../model/ids.ts';
import { backupDefaults } from '../../../../model/volume-backup.ts';
import { revertedSettings } from '../../../../wording/volumes/backup-text.ts';
import { drillFaultLines, drillReportLines } from './drill-prose.ts';
import { type NewHost, ordersOf, type PlanInput, planRestore } from './plan.ts';
import { choreLines, consequenceLines, faultLines, restoreLines } from './prose.ts';
import type { Saved, SavedVolume, SavedWork } from './saved.ts';
import { refuseOtherPurpose } from './steps.ts';

const gb = 1_024 ** 3;
const hour = 3_600_000;
const from = { target: 's3:nas/skep', keys: { password: 'p' } };

const host = (name: string, change: Partial<NewHost> = {}): NewHost => ({
  name,
  destination: `root@${name}`,
  arch: 'x64',
  isServer: true,
  freeBytes: 100 * gb,
  folders: [],
  ...change,
});

const volume = (name: string, size: number | string, change: Partial<SavedVolume> = {}): SavedVolume => ({
  domain: 'default',
  name,
  home: 'old1',
  isOfHost: false,
  data:
    typeof size === 'string'
      ? { lack: size }
      : { from, backup: { id: 'abcd1234', at: hour, volume: name, bytes: size * gb, writers: [] } },
  ...change,
});

const work = (name: string, change: Partial<SavedWork>): SavedWork => ({
  name,
  constraints: [],
  tags: [],
  arch: undefined,
  images: [],
  volumes: [],
  ...change,
});

const image = (platform: string) => ({ id: 'i', names: ['app:1'], platform, bytes: gb, snapshot: 's', from });

function plan(change: Partial<Saved>, more: Partial<PlanInput> = {}) {
  const saved: Saved = {
    clusterId: 'skep-1',
    at: 2 * hour,
    snapshot: 'feed0001',
    newer: 0,
    hosts: [
      { name: 'old1', labels: { disk: 'ssd' } },
      { name: 'old2', labels: {} },
    ],
    servers: [],
    meshRange: undefined,
    users: ['ann (admin)'],
    work: [],
    volumes: [],
    images: [],
    lostImages: [],
    closedSecrets: [],
    uncovered: [],
    drillLacks: [],
    siteNames: ['shop.example.com'],
    edgeHosts: [],
    publicAddresses: [],
    revertedSettings: [],
    follows: [],
    ...change,
  };
  const made = planRestore({
    saved,
    hosts: [host('a'), host('b')],
    maps: [],
    begun: undefined,
    isDrill: false,
    ...more,
  });
  const homes = Object.fromEntries(ordersOf(made).map(({ name, cell }) => [name, cell]));
  return { ...made, saved, homes, text: restoreLines(saved, made, 'a', 10 * hour).join('\n') };
}

test('the plan shows backup ages, destination hosts and what will not be restored', () => {
  const { text, saved } = plan({
    volumes: [volume('data', 2), volume('queue', 'it has no backup')],
    images: [image('linux/x64')],
    lostImages: ['tool:1'],
    uncovered: ['the host directory /srv/www of web'],
  });
  expect(text).toMatch(
    /cluster state +8 h +- +the servers\n +volume data +9 h +2G +a\n +image app:1 +- +1G +a, b\n/,
  );
  expect(text).toMatch(
    /Will not be restored:\n {2}volume queue: it has no backup.*\n {2}image tool:1.*\n.*\/srv\/www/,
  );
  expect(consequenceLines(saved).join('\n')).toMatch(
    /must be powered off: old1, old2\. .* jobs[^]*regain access.*: ann \(admin\)/,
  );
});

test('colocates volumes that are mounted together and spreads the rest', () => {
  const { homes } = plan({
    volumes: [volume('data', 5), volume('wal', 1), volume('dumps', 1), volume('queue', 2)],
    work: [work('db', { volumes: [['data', 'wal']] }), work('dump', { volumes: [['wal', 'dumps']] })],
  });
  expect(homes).toEqual({ data: 'a', wal: 'a', dumps: 'a', queue: 'b' });
});

test.each(['node.hostname == old1', 'node.labels.disk == ssd'])(
  'warns about the constraint %s, which --map satisfies',
  (rule) => {
    const change = {
      volumes: [volume('data', 1)],
      work: [work('db', { constraints: [rule], volumes: [['data']] })],
    };
    expect(plan(change).text).toContain(
      `db requires ${rule}, which no new host satisfies. It will remain pending. To replace the old host with a new one, add --map old1=a`,
    );
    const mapped = plan(change, { maps: [['old1', 'root@b']] });
    expect([mapped.misfits, mapped.homes]).toEqual([[], { data: 'b' }]);
    expect(mapped.move).toMatchObject({
      backup: { id: 'feed0001', volumes: 1 },
      heirs: { old1: 'b' },
      labels: { b: { disk: 'ssd' } },
    });
    expect(plan(change, { hosts: [host('a'), host('old1')] }).homes).toEqual({ data: 'old1' });
  },
);

test('--map rejects unknown host names', () => {
  expect(() => plan({}, { maps: [['old9', 'a']] })).toThrow('host old9 not found in the backup');
  expect(() => plan({}, { maps: [['old1', 'z']] })).toThrow('z is not one of the new hosts');
});

test('renames a per-host volume after the replacement host unless that name is taken', () => {
  const volumes = ['old1', 'old2'].map((home) => volume(`cache.${home}`, 1, { home, isOfHost: true }));
  const { homes, text } = plan(
    { volumes },
    {
      maps: [
        ['old1', 'b'],
        ['old2', 'b'],
      ],
    },
  );
  expect(homes).toEqual({ 'cache.b': 'b', 'cache.old2': 'b' });
  expect(text).toContain('volume cache.old2 is pinned to the old host old2, so no service will mount it');
});

test('places a volume on a host with enough disk space, and fails if there is none', () => {
  const hosts = [host('old1', { freeBytes: 5 * gb }), host('b', { freeBytes: 12 * gb })];
  expect(plan({ volumes: [volume('data', 10)] }, { hosts }).homes).toEqual({ data: 'b' });
  expect(() => plan({ volumes: [volume('data', 10), volume('more', 5)] }, { hosts })).toThrow(
    'restoring more requires 5G, but no host has enough free space: old1 has 4G, b has 1G',
  );
});

test("places an image and its service's volumes on a host of the right architecture, or fails", () => {
  const change = {
    images: [image('linux/arm64')],
    volumes: [volume('data', 1)],
    work: [work('db', { images: ['docker.io/library/app:1'], volumes: [['data']] })],
  };
  expect(() => plan(change)).toThrow(
    'image app:1 is built for linux/arm64 and cannot be loaded on any of the new hosts',
  );
  const mixed = plan(change, { hosts: [host('a'), host('b', { arch: 'arm64' })] });
  expect([mixed.homes, mixed.images[0]?.hosts.map(({ name }) => name)]).toEqual([{ data: 'b' }, ['b']]);
});

test('a resumed run restores only pending volumes, keeping colocation and the original --map', () => {
  const change = {
    volumes: [volume('data', 500), volume('wal', 1), volume('queue', 1)],
    work: [work('db', { volumes: [['data', 'wal']] })],
  };
  const begun: PlanInput['begun'] = {
    recovery: { v: 1, at: 1, asOf: 1, heirs: { old1: 'a' as CellId } },
    volumes: [
      { volume: 'data', state: 'ready', home: 'b', text: '' },
      { volume: 'wal', state: 'waiting', text: '' },
      { volume: 'queue', state: 'restoring', home: 'a', text: '' },
    ],
  };
  const { homes, text } = plan(change, { begun });
  expect(homes).toEqual({ wal: 'b' });
  expect(text).toMatch(
    /volume data +- +- +b \(already restored\)\n +volume queue +9 h +1G +a \(restoring\)\n +volume wal +9 h +1G +b\n/,
  );
  expect(() => plan(change, { begun, maps: [['old1', 'b']] })).toThrow('--map cannot be changed');
});

test('warns that restoring an older backup creates a new one', () => {
  const said = (newer: number) => consequenceLines(plan({ newer }).saved).join('\n');
  expect(said(2)).toMatch(/has 2 newer backups\. .*Skep creates a new backup/);
  expect(said(0)).not.toContain('newer');
});

test('the report lists fixes for volumes without data and the DNS changes to make', () => {
  const made = plan({ volumes: [volume('data', 1), volume('queue', 'it has no backup')] });
  const volumes = ['data', 'queue'].map((name) => ({
    volume: name,
    state: 'waiting' as const,
    text: 'damaged',
  }));
  const view = { clusterId: 'c', hosts: [], cells: [], isEmpty: false, ownsTarget: true, volumes, lrps: [] };
  const outcome = { view, failures: [], servers: ['10.0.0.4'], edge: ['10.0.0.5'] };
  expect(faultLines(made.saved, made, outcome).join('\n')).toMatch(
    /data has no data: damaged[^]*skep volume restore data ID[^]*queue has no data: it has no backup[^]*skep volume cancel queue$/,
  );
  expect(choreLines(made.saved, made, outcome)[0]).toBe(
    'Point the DNS records for shop.example.com to 10.0.0.5.',
  );
});

const emptyView = {
  clusterId: 'c',
  hosts: [],
  cells: [],
  isEmpty: false,
  ownsTarget: false,
  volumes: [],
  lrps: [],
};

test('a drill report lists what was restored, what failed and what was not tested', () => {
  const volumes = [volume('data', 2), volume('queue', 'it has no backup')];
  const made = plan({ volumes, drillLacks: ['vpn runs without privileges'] }, { isDrill: true });
  expect(made.move.drillOf).toBe('skep-1');
  const states = [
    { volume: 'data', state: 'ready' as const, text: '' },
    { volume: 'queue', state: 'waiting' as const, text: '' },
  ];
  const view = {
    ...emptyView,
    volumes: states,
    lrps: [{ guid: 'redis', isStarting: false, text: 'it waits' }],
  };
  const faults = drillFaultLines(made.saved, made, { view, failures: [] }, 'drill');
  expect(drillReportLines(made.saved, { view, faults, tookMs: 60_000, context: 'drill' }).join('\n')).toMatch(
    /^Restore drill failed[^]*1 of 2 volumes \(2G\)[^]*after 1970-01-01 01:00[^]*queue has no data: it has no backup.*cancel queue --context drill[^]*skep why redis --context drill\nNot tested:\n {2}vpn/,
  );
});

test('a drill lists volumes that started empty and fails if any has a backup', () => {
  const made = plan({ volumes: [volume('data', 2), volume('queue', 'it has no backup')] }, { isDrill: true });
  const report = (...empty: string[]): string => {
    const volumes = ['data', 'queue'].map((name) => ({
      volume: name,
      state: 'ready' as const,
      text: '',
      beganEmpty: empty.includes(name),
    }));
    const view = { ...emptyView, volumes };
    const faults = drillFaultLines(made.saved, made, { view, failures: [] }, 'drill');
    return drillReportLines(made.saved, { view, faults, tookMs: 1, context: 'drill' }).join('\n');
  };
  expect(report('queue')).toMatch(
    /drill passed[^]*1 of 2 volumes[^]*Not backed up:\n {2}volume queue, which started empty/,
  );
  expect(report('queue', 'data')).toMatch(/drill failed[^]*0 of 2 volumes[^]*Volume data started empty/);
});

test('a drill cannot resume a real restore, or vice versa', () => {
  const begun = (drillOf?: string) => ({
    ...emptyView,
    recovery: { v: 1 as const, at: 1, asOf: 1, heirs: {}, drillOf },
  });
  expect(() => refuseOtherPurpose(begun(), true)).toThrow('not a restore drill');
  expect(() => refuseOtherPurpose(begun('skep-1'), false)).toThrow('cannot become the live cluster');
  expect(() => refuseOtherPurpose(begun('skep-1'), true)).not.toThrow();
  expect(() => refuseOtherPurpose(begun(), false)).not.toThrow();
});

test('lists skipped backups in the plan and in the restore request', () => {
  const backup = { id: 'abcd1234', at: hour, volume: 'data', bytes: 1, writers: [] };
  const skipped = [{ ...backup, id: 'beef0001', at: 3 * hour }];
  const made = plan({ volumes: [volume('data', 1, { data: { from, backup, skipped } })] });
  expect(made.text).toContain('volume data: beef0001 (1970-01-01 03:00:00 UTC)');
  expect(ordersOf(made)).toMatchObject([{ skipped: ['beef0001'] }]);
});

test('the plan lists the backup settings that a volume reverts to', () => {
  const backup = { ...backupDefaults, target: '/backups', keep: { last: 1 }, since: 0 };
  const { text } = plan({ revertedSettings: revertedSettings([buildVolume('data', 'a', { backup })]) });
  expect(text.replaceAll(/\s+/g, ' ')).toMatch(
    /Will not be restored: volume data: .*retention last=1, no dump command/,
  );
});

test('an image without a digest is loaded on every host, because hosts do not copy it', () => {
  const images = [image('linux/x64'), { ...image('linux/x64'), names: [`app:2@sha256:${'a'.repeat(64)}`] }];
  const planned = plan({ images }, { hosts: [host('a'), host('b'), host('c')] });

  expect(planned.images.map(({ hosts }) => hosts.length)).toEqual([3, 2]);
});

test("an application's volumes that shared a host share one again, as long as they fit", () => {
  const shop = (size: number) => ['data', 'uploads'].map((name) => volume(name, size, { domain: 'shop' }));
  expect(plan({ volumes: [...shop(2), volume('pages', 1, { domain: 'wiki' })] }).homes).toEqual({
    data: 'a',
    uploads: 'a',
    pages: 'b',
  });
  expect(plan({ volumes: shop(60) }).homes).toEqual({ data: 'a', uploads: 'b' });
});
