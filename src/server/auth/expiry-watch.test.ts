import { expect, onTestFinished, test } from 'vitest';
import { memoryBbs } from '../../../test/kit/store/memory/memory-bbs.ts';
import { stateReplica } from '../../../test/kit/store/state-replica.ts';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { silentLog } from '../../base/log.ts';
import type { User } from '../../model/auth.ts';
import type { CellId } from '../../model/ids.ts';
import { ExpiryWatch, expiryReadMs } from './expiry-watch.ts';
import { userProblems } from './problems.ts';
import { hostKey, putJson, recordPuts } from './records.ts';

const day = 86_400_000;

function watching(present: string[]) {
  const clock = virtualClock();
  const [bbs, replica, stop] = [
    memoryBbs({ clock }),
    stateReplica({ cells: present }),
    new AbortController(),
  ];
  onTestFinished(() => stop.abort());
  const authorities = () => ({ endsAt: Infinity, hashes: ['ca'] });
  const watch = new ExpiryWatch({ bbs, replica, clock, log: silentLog, authorities });
  const recordOf = (name: string, daysAgo: number, authority = 'ca') => {
    const issuedAt = clock.now() - daysAgo * day;
    const about = { serial: `${name}${daysAgo}`, name: name as CellId, roles: [], issuedBy: '', keyHash: '' };
    return { v: 1 as const, ...about, issuedAt, notAfter: issuedAt + 30 * day, authority };
  };
  return {
    clock,
    issue: (...what: Parameters<typeof recordOf>) =>
      bbs.commit([{ compare: [], puts: recordPuts(recordOf(...what)) }], stop),
    issueAsOlderRelease: (name: string, daysAgo: number) =>
      bbs.commit([{ compare: [], puts: [putJson(hostKey(name), recordOf(name, daysAgo))] }], stop),
    async start() {
      void watch.run(stop.signal);
      await clock.advance(1);
    },
    problems: () => watch.problems(replica.state, clock.now()),
  };
}

test.each([
  [21, 'ca', undefined, ''],
  [25.5, 'ca', 'certificate.away', 'expires in 4 d. It can rejoin automatically for another 339 d'],
  [100, 'ca', 'certificate.away', 'has expired. It can rejoin automatically'],
  [340.5, 'ca', 'certificate.lockout', 'for another 24 d'],
  [
    366,
    'ca',
    'certificate.lockout',
    'It cannot rejoin automatically because its certificate was last renewed more than a year',
  ],
  [1, 'former', 'certificate.lockout', 'is no longer valid. It cannot rejoin automatically because the CAs'],
])(
  'checks an offline host that last renewed %d days ago with CA %s',
  async (days, authority, code, words) => {
    const { issue, start, problems } = watching([]);
    await issue('b', days, authority);
    await start();
    const expected = { code, subject: 'b', text: expect.stringContaining(words) };
    expect(problems()).toMatchObject(code === undefined ? [] : [expected]);
  },
);

test('does not report a host that renews right after starting', async () => {
  const { issue, start, problems, clock } = watching(['a']);
  await issue('a', 40);
  await start();
  expect(problems()).toEqual([]);
  await issue('a', 0);
  await clock.advance(expiryReadMs.due);
  expect(problems()).toEqual([]);
});

test('reports an overdue host until it renews', async () => {
  const { issue, start, problems, clock } = watching(['a']);
  await issue('a', 25);
  await start();
  await clock.advance(expiryReadMs.due);
  expect(problems()).toMatchObject([{ code: 'certificate.host', subject: 'a' }]);
  await issue('a', 0);
  await clock.advance(expiryReadMs.due);
  expect(problems()).toEqual([]);
});

test('does not report a host that an older release has forgotten', async () => {
  const { issueAsOlderRelease, start, problems } = watching([]);
  await issueAsOlderRelease('gone', 100);
  await start();
  expect(problems()).toEqual([]);
});

test.each([
  [{ renews: true }, 90, 15, undefined],
  [
    { renews: true },
    90,
    13,
    "the user's certificate renews automatically when they run any skep command with their context",
  ],
  [
    { application: 'shop' },
    365,
    13,
    'skep user revoke ann, then skep user add ann --role operator --app shop',
  ],
  [{}, 4, 2, undefined],
  [{}, 4, 0.5, '--role operator --file FILE'],
  [{}, 4, -1, undefined],
])('checks user %j with %d days of access and %d left', (more, life, left, hint) => {
  const times = { createdAt: (left - life) * day, expiresAt: left * day };
  const user = { name: 'ann', role: 'operator', console: false, ...times, ...more } as User;
  expect(userProblems(user, 0)).toMatchObject(hint ? [{ hint: expect.stringContaining(hint) }] : []);
});
