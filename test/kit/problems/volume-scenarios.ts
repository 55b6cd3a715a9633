/** A scenario for each volume, backup and restore problem. */

import type { CellId, ProcessGuid } from '../../../src/model/ids.ts';
import type { Volume } from '../../../src/model/volume.ts';
import { backupDefaults } from '../../../src/model/volume-backup.ts';
import type { Separation } from '../../../src/model/volume-standby.ts';
import { keyOf, revisionKey } from '../../../src/store/core/keys.ts';
import { lostHosts, lrp, raw, refused, running, update } from '../alerts/unhealthy-cluster.ts';
import { buildService, buildShop } from '../applications/application-world.ts';
import { buildVolume, mountOf, volumeTexts } from '../volumes/volume-play.ts';
import { servers } from './host-scenarios.ts';
import { backupTarget, cell, now, type Scenarios } from './scenario.ts';

const [a, b] = ['a', 'b'] as [CellId, CellId];
const volume = (home: string, change: Partial<Volume> = {}) => ({
  raw: volumeTexts(buildVolume('data', home, change)),
});
const copyOn = (cellId: string): Partial<Volume> => ({
  sets: [{ id: 'copy', kind: 'standby', cellId: cellId as CellId, epoch: 1, at: now }],
});
const frozenOriginal = {
  project: 'shop',
  service: 'db',
  container: 'shop-db-1',
  isOnLiveData: true,
  isFrozen: true,
};
const backup = { ...backupDefaults, target: backupTarget, since: now };
const last = {
  id: 'abcd1234',
  at: now,
  volume: 'default/data',
  bytes: 1,
  addedBytes: 1,
  pauseMs: 0,
  writers: [],
};
const mounts = [mountOf('data')];
const db = lrp('db', [running], { mounts });

export const lostHome = [
  lostHosts(['b']),
  lrp('db', [refused({ code: 'volume-home', cellId: b, wanted: ['data'] })], { mounts }),
  volume('b', { ...copyOn('a'), backup }),
];
const waysOut = ['volume takeover data', 'volume restore data --host a', 'volume rm --lost data'];

const standby = (change: object, otherDisk: object = {}) => [
  { cells: [cell('a'), cell('b', otherDisk)] },
  volume('a', { standby: { everyMs: 60_000, since: 0, ...change } as Volume['standby'] }),
];
const copiedVolume = (name: string, separation?: Separation) => ({
  raw: volumeTexts(
    buildVolume(name, 'a', {
      ...copyOn('b'),
      domain: 'shop',
      failover: { maxLossMs: 180_000 },
      standby: { everyMs: 60_000, pauseLimitMs: 100, since: now, separation },
    }),
  ),
});
const old = { id: 'old', volumeId: 'v', domain: 'default', name: 'data', epoch: 1, hasCounted: true };
const withOldData = (change = {}) => ({ cells: [cell('a', { found: [{ ...old, ...change }] })] });
const restored = raw(keyOf('restored', {}), { from: 'backup', at: now, asOf: 1, revision: 1, keepUntil: 0 });
const writer = { lrp: 'db', lrpEpoch: 'epoch' };
const rolledBack = update('db', { back: { at: now, problem: { code: 'crashed', text: 'db/0 crashed' } } });

const clusterBackup = (change: object) => [
  raw(keyOf('clusterBackup', {}), { ...backup, owner: 'o', repository: 'r', ...change }),
];
const gaps = [{ kind: 'image', name: 'shop:1', text: 'no cell has it' }];
const laterStart = {
  guid: 'db' as ProcessGuid,
  places: [{ path: '/data', source: '/srv', image: 'db:2' }],
  at: now - 1,
  restoredAt: 0,
};

export const volumeScenarios = {
  'backup.foreign': { records: clusterBackup({ foreignSince: now }) },
  'backup.local': { records: clusterBackup({ localTo: 'a' }) },
  'backup.full': { records: clusterBackup({ full: { at: now, bindMounts: ['/srv on a'], tooLarge: [] } }) },
  'backup.late': { records: clusterBackup({ since: 0 }), advises: ['backup show'] },
  'backup.failed': {
    records: clusterBackup({ ended: { id: 'r', since: now, at: now, failure: 'full' } }),
    advises: ['backup now'],
  },
  'backup.damaged': {
    records: clusterBackup({ checked: { at: now, faults: ['a file is missing'] } }),
    advises: ['backup now'],
  },
  'backup.incomplete': {
    records: clusterBackup({
      last: { id: 'b', at: now, oldestAt: now, volumes: 0, images: 0, bytes: 1, gaps },
    }),
    advises: ['backup now'],
  },
  'lrp.older': {
    records: [
      restored,
      lrp('db', [{}], { mounts: [{ kind: 'host', source: '/srv', path: '/data' }] }),
      { cells: [{ ...cell('a'), lastStarts: [laterStart] }] },
    ],
    advises: ['update db --image db:2'],
  },
  'volume.takeover': { records: lostHome, advises: waysOut },
  'volume.home': [
    {
      records: [lostHosts(['b', 'c']), volume('b', { ...copyOn('c'), backup })],
      advises: waysOut.slice(1),
    },
    { records: [volume('b', { backup: { ...backup, localTo: b } })], advises: ['volume rm --lost data'] },
    {
      records: [
        { cells: [cell('a', { missing: ['set-data'] }), cell('b')] },
        volume('a', { ...copyOn('b'), backup }),
      ],
      advises: ['volume takeover data', 'volume restore data', 'volume rm --lost data'],
    },
    {
      records: [{ cells: [cell('a', { freeMb: 0, totalMb: 9_000 }), cell('b')] }, volume('a')],
      advises: ['volume move data HOST'],
    },
  ],
  'volume.conflict': [
    {
      records: [withOldData(), volume('a', { isNew: true })],
      advises: ['volume use data old', 'volume add data --empty'],
    },
    {
      records: [restored, withOldData({ volumeId: 'id-data', epoch: 2 }), volume('a')],
      advises: ['volume use data'],
    },
  ],
  'volume.newer': {
    records: [
      db,
      volume('a', {
        backup,
        laterWriters: [{ ...writer, image: 'db:2', older: ['busybox:latest'], at: now }],
      }),
    ],
    advises: ['update db --image db:2', 'volume restore data'],
  },
  'volume.backup': {
    records: [
      volume('a', { backup, ended: { backup: { id: 'j', at: now, outcome: 'failed', text: 'full' } } }),
    ],
    advises: ['volume backup data'],
  },
  'volume.drill': {
    records: [
      db,
      volume('a', {
        backup: { ...backup, last },
        lastDrill: { at: now, hasPassed: false, text: 'db crashed' },
      }),
    ],
    advises: ['volume drill data'],
  },
  'volume.times': {
    records: [volume('a', { backup: { ...backup, schedule: '0 3 */2 * 1' } })],
    advises: [
      'volume backup-config data --schedule 0 3 1-31/2 * 1',
      'volume backup-config data --schedule 0 3 */2 * +1',
    ],
  },
  'volume.backup-late': {
    records: [volume('a', { backup: { ...backup, since: 0 } })],
    advises: ['volume show data'],
  },
  'volume.backup-settings': {
    records: [restored, volume('a', { backup: { ...backup, keep: { last: 3 } } })],
    advises: ['volume show data', 'volume backup-config data --keep last=3'],
  },
  'volume.backup-target': {
    records: [volume('a', { backup: { ...backup, localTo: a } })],
    advises: ['volume backup-config data --to TARGET'],
  },
  'volume.outside-writer': {
    records: [
      { cells: [{ ...cell('a'), outsideWriters: [{ set: 'set-data', container: 'old-db-1' }] }] },
      volume('a'),
    ],
  },
  'volume.exposed': {
    records: [
      { cells: [{ ...cell('a'), exposedVolumes: [{ set: 'set-data', reason: 'EBUSY' }] }] },
      volume('a'),
    ],
  },
  'app.original': {
    records: [{ cells: [{ ...cell('a'), runningOriginals: [frozenOriginal] }] }, volume('a')],
  },
  'cell.unfenced': { records: [volume('gone', { failover: { maxLossMs: 180_000, cannotFence: true } })] },
  'volume.fenced': {
    records: [
      { cells: [{ ...cell('a'), failover: { publicKey: '', consents: [], fenced: ['set-data'] } }] },
      volume('a'),
    ],
  },
  'volume.blocked': {
    records: [volume('a', { mirror: { term: 1, followers: [], outage: 'Skep cannot query PostgreSQL' } })],
  },
  'volume.fallback': {
    advises: ['volume failover data 3m'],
    records: [
      ...servers,
      volume('a', {
        failover: { maxLossMs: 180_000 },
        fallback: { reason: 'fsync is off', mirroredEpoch: 1 },
      }),
    ],
  },
  'volume.mirror': {
    records: [
      volume('a', {
        mirror: { term: 1, followers: [], retired: { id: 'old', cellId: b, isLastCopy: true } },
      }),
    ],
    advises: ['volume show data'],
  },
  'app.unprotected': {
    records: [
      lrp('shop_web', [running], { domain: 'shop' }),
      raw(keyOf('application', { name: 'shop' }), {
        v: 1,
        name: 'shop',
        hasFailover: true,
        history: [{ number: 1, at: now, by: 'ann', message: '', changes: [] }],
        services: [{ name: 'web', guid: 'shop_web', needs: [] }],
        routes: [],
        secrets: [],
        filled: {},
        middlewares: [],
        apply: { id: 'a1', kind: 'up', at: now, by: 'ann', steps: [], endedAt: now },
      }),
      raw(revisionKey('shop', 1), {
        ...buildShop([buildService('web')]),
        v: 1,
        number: 1,
        secrets: [],
        digests: {},
      }),
    ],
    advises: ['apps shop'],
  },
  'volume.unprotected': {
    records: [volume('a', { failover: { maxLossMs: 180_000 } })],
    advises: ['volume show data'],
  },
  'volume.failed-over': {
    records: [
      volume('a', {
        epoch: 2,
        sets: [
          { id: 'old', kind: 'aside', cellId: b, epoch: 1, at: now, lostWrites: { from: 0, until: now } },
        ],
      }),
    ],
    advises: ['volume rm data@1'],
  },
  'volume.separated': {
    records: [
      { cells: [cell('a'), cell('b')] },
      raw(keyOf('application', { name: 'shop' }), {
        name: 'shop',
        history: [{ number: 1, at: now, by: '', message: '', changes: [] }],
        services: [],
        routes: [],
        secrets: [],
        filled: {},
        middlewares: [],
        apply: { id: 'up', kind: 'up', at: now, by: '', steps: [], endedAt: now },
      }),
      copiedVolume('db'),
      copiedVolume('files', {
        text: 'I/O error',
        at: now,
        count: 1,
        volumes: [],
        pauseLimitMs: 100,
        wasMember: true,
      }),
    ],
    advises: ['volume show shop/files'],
  },
  'volume.pruned': {
    records: [volume('a', { pruned: { cellId: b, at: now } })],
    advises: ['volume show data'],
  },
  'volume.retained': {
    records: [
      volume('a', {
        sets: [{ id: 'old', kind: 'aside', cellId: b, epoch: 1, at: now, retainedFor: 'emptied' }],
      }),
    ],
    advises: ['volume rm data@old'],
  },
  'volume.standby': [
    {
      records: [
        { cells: [cell('a'), cell('b')] },
        volume('a', {
          ...copyOn('b'),
          standby: { everyMs: 60_000, pauseLimitMs: 100, since: now, obstacle: 'host b is full' },
        }),
      ],
      advises: ['host show b'],
    },
    { records: standby({ failed: { count: 1 } }), advises: ['volume standby data --now'] },
    {
      records: standby({ failed: { count: 1 }, pause: { at: now, ms: 9, ranOut: true } }),
      advises: [
        'volume standby data --pause-limit 8s --now',
        'host storage a --device DEVICE',
        'volume standby data --off',
      ],
    },
    {
      records: standby({ failed: { count: 1, expectedMs: 17_000 } }, { canSnapshot: true }),
      advises: [
        'volume standby data --pause-limit 26s --now',
        'volume move data b',
        'host storage a --device DEVICE',
        'volume standby data --off',
      ],
    },
  ],
  'volume.incomplete': {
    records: [
      lrp(
        'db',
        [{ ...running, imageData: { cellId: a, folders: [{ path: '/data/db', place: 'joining' }] } }],
        {
          mounts,
        },
      ),
      volume('a', { backup }),
    ],
    advises: ['restart db/0'],
  },
  'volume.changed': {
    records: [db, rolledBack, volume('a', { backup, writers: [{ ...writer, definition: 2, update: 'u1' }] })],
    advises: ['volume backups data'],
  },
  'volume.unknown': { records: [withOldData()], advises: ['volume use data old', 'volume rm data@old'] },
} satisfies Scenarios;
