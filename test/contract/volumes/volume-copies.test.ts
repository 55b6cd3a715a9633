/** Tests copies between two cells' disks with real rsync. */
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { manyFiles } from '../../../src/agent/host/digest-files.ts';
import { untilAborted } from '../../../src/base/clock.ts';
import { directSockets } from '../../../src/base/node/direct-sockets.ts';
import type { Socket } from '../../../src/base/socket.ts';
import { nextRelease, shell, signal, twoReleases } from '../../kit/volumes/backup-cell.ts';
import { randomWriter } from '../../kit/volumes/random-writer.ts';
import { type SmallDisk, smallDisk } from '../../kit/volumes/small-disk.ts';
import { twoCells } from '../../kit/volumes/two-cells.ts';

let xfs: SmallDisk;
beforeAll(() => {
  xfs = smallDisk(320, 'xfs');
});
afterAll(() => xfs?.close());

/** A copy only trusts ctimes that are older than the coarsest file system timestamp resolution. */
const settle = 'sleep 1.1';
const spoil = 'echo price=00 >current/conf; touch -d 2020-01-01 current/conf';

const largeBytes = 2 ** 24;
/** Bytes read by the agents themselves, excluding subprocesses. */
const bytesRead = (): number =>
  globSync('/proc/self/task/*/io').reduce(
    (sum, file) => sum + Number(/\d+/.exec(readFileSync(file, 'utf8'))),
    0,
  );

describe.each([
  ['in passes', () => tmpdir()],
  ['from snapshots', () => xfs.path],
])('%s', (_, disk) => {
  test('both standby sets get a replaced directory, and unchanged files are not read', async () => {
    const { copy, home, copied, a } = await twoCells(disk());
    shell(`${twoReleases}; mkdir busy; truncate -s ${largeBytes} busy/quiet; ${settle}`, home());
    await copy();
    await copy();
    shell(`${nextRelease}; touch busy/new`, home());
    const send = vi.spyOn(a.copier, 'send');
    const before = bytesRead();
    await copy();
    await copy();
    expect(readFileSync(join(copied(), 'current/conf'), 'utf8')).toBe('price=99\n');
    const runs = send.mock.calls.flatMap(([, { byContent, paths = ['all'] }]) => (byContent ? paths : []));
    expect(['current/conf', 'busy/quiet', 'all'].filter((path) => runs.includes(path))).toEqual([
      'current/conf',
    ]);
    expect(bytesRead() - before).toBeLessThan(largeBytes);
  });

  test.each([1, 2])('copies match despite concurrent random changes (seed %d)', async (seed) => {
    const { copy, home } = await twoCells(disk());
    const writer = randomWriter(home(), seed);
    for (const isMove of [false, false, false, true]) {
      const stop = writer.start();
      await copy({ isMove, between: () => stop().then(() => writer.change(10)) });
    }
  });

  test('deletes a file that keeps appearing and disappearing', async () => {
    const { copy, home, a } = await twoCells(disk());
    shell(`mkdir db; echo 1 >db/rows; echo 2 >db/journal; ${settle}`, home());
    await copy();
    shell('rm db/journal', home());
    const send = a.copier.send;
    vi.spyOn(a.copier, 'send').mockImplementation(async (path, run, ...rest) => {
      if (run.isLive) shell('echo 3 >db/journal', home());
      await send(path, run, ...rest);
      shell('rm -f db/journal', home());
    });
    await copy();
  });

  test('verifies a large number of files in a separate process, and still detects a difference', async () => {
    const { copy, home } = await twoCells(disk());
    shell(
      `seq ${manyFiles + 200} | split -l 1 -a 4; echo 2 >"$(printf 'n\\nl\\377')"; seq 400000 >large; ${settle}`,
      home(),
    );
    await copy();
    const between = (set: string) => shell('cp -p xaaaa ../was; echo 9 >xaaaa; touch -r ../was xaaaa', set);
    await expect(copy({ between })).rejects.toThrow('differs from the original');
  });

  test('copies an empty volume, then one with links and special files', async () => {
    const { copy, home } = await twoCells(disk());
    await copy();
    shell(
      `mkdir d; echo 1 >a; ln a d/b; ln -s ..//x soft; mkfifo pipe; mknod null c 1 3; touch none
      truncate -s 3M sparse; echo 2 >"$(printf 'n\\nl\\377')"; chown -h 70:71 . soft none; chmod 6750 none d`,
      home(),
    );
    await copy();
    shell('cp -p a new; mv new d/b', home());
    await copy({ isMove: true });
  });
});

test('with snapshots, sends a large changing file once, after the pause', async () => {
  const { copy, home, a, b } = await twoCells(xfs.path);
  shell(`head -c ${largeBytes} /dev/urandom >table; ${settle}`, home());
  await copy();
  await copy();
  const write = () => shell('echo row | dd of=table conv=notrunc 2>&1', home());
  write();
  const [send, read] = [vi.spyOn(a.copier, 'send'), bytesRead()];
  await copy({ between: write });
  const sending = send.mock.calls.filter(([, run]) => run.paths?.includes('table') && !run.maxBytes);
  expect(sending.map(([from]) => from === home())).toEqual([false]);
  // One digest on each cell.
  expect(bytesRead() - read).toBeLessThan(2.5 * largeBytes);
  expect([(await a.folders.list()).length, (await b.folders.list()).length]).toEqual([1, 2]);
});

test('without snapshots, a large file that changes all the time is sent once before the pause', async () => {
  const { copy, home, a, b } = await twoCells();
  shell(`truncate -s ${largeBytes} table; ${settle}`, home());
  await copy();
  const write = () => shell('echo row >>table', home());
  write();
  const send = a.copier.send;
  const sizes: string[] = [];
  vi.spyOn(a.copier, 'send').mockImplementation(async (...asked) => {
    if (asked[1].isLive) write();
    await send(...asked);
    sizes.push(shell(`cat ${b.folders.root}/*/data/table | wc -c`, home()));
  });
  await copy();
  expect(new Set(sizes).size).toBe(2);
});

test('without snapshots, does not pause if the passes show that the limit would be exceeded', async () => {
  const { copy, home, a } = await twoCells();
  shell('echo row >table', home());
  a.users.push({ id: 'db', state: 'running', identity: { guid: 'db' } });
  const send = a.copier.send;
  vi.spyOn(a.copier, 'send').mockImplementation(async (...asked) => {
    shell('echo row >>table', home());
    await send(...asked);
  });
  // This test's engine cannot pause, so an attempt would throw.
  await expect(copy({ limitMs: 1 })).rejects.toEqual({ lateMs: 0, expectedMs: expect.any(Number) });
});

test('a move includes a directory replaced since the standby copy, and reads only changes while stopped', async () => {
  const { copy, home } = await twoCells();
  shell(`${twoReleases}; truncate -s ${largeBytes} quiet; ${settle}`, home());
  await copy();
  shell(`${nextRelease}; ${settle}`, home());
  let before = 0;
  const between = () => {
    shell('echo last >last', home());
    before = bytesRead();
  };
  await copy({ isMove: true, between });
  expect(bytesRead() - before).toBeLessThan(largeBytes);
});

test('a move repairs a modified standby copy', async () => {
  const { copy, home, copied } = await twoCells();
  shell(`${twoReleases}; ${settle}`, home());
  await copy();
  shell(spoil, copied());
  await copy({ isMove: true });
});

test.each([spoil, 'chmod 600 current/conf', 'rm current/conf'])(
  'fails if the copy is altered by: %s',
  async (script) => {
    const between = (set: string) => shell(script, set);
    const { copy, home, b } = await twoCells();
    shell(`${twoReleases}; ${settle}`, home());
    await expect(copy({ isMove: true, between })).rejects.toThrow(
      'the copy of data differs from the original at "current/conf"',
    );
    expect(await b.folders.list()).toMatchObject([{ isComplete: false }]);
    await copy({ isMove: true });
  },
);

test('a Docker volume on another disk is copied without a snapshot', async () => {
  const { copy, a, data, volumeId } = await twoCells(xfs.path);
  const path = join(mkdtempSync(join(tmpdir(), 'skep-docker-')), '_data');
  onTestFinished(() => rmSync(join(path, '..'), { recursive: true }));
  mkdirSync(path);
  await a.folders.remove(data, { signal });
  await a.folders.adopt(
    { id: data, volumeId, domain: 'default', name: 'data', epoch: 1 },
    { name: 'd', path },
  );
  shell(twoReleases, path);
  await copy();
});

describe('transfers', () => {
  const bytes = 2 ** 21;
  async function filled() {
    const cells = await twoCells();
    shell(`head -c ${bytes} /dev/urandom >rows`, cells.home());
    /** Makes a copy, and returns whether its bytes went through the server. */
    const isRelayed = async (options?: Parameters<typeof cells.copy>[0]): Promise<boolean> => {
      cells.progress.mockClear();
      await cells.copy(options);
      const [text = '', count] = cells.progress.mock.lastCall ?? [];
      expect(count).toBeGreaterThan(bytes);
      return text.endsWith('via the leader');
    };
    return { ...cells, isRelayed };
  }
  type Cells = Awaited<ReturnType<typeof filled>>;

  /** @param use called with the socket of each copy */
  function afterDial({ a: { sockets } }: Cells, use: (socket: Socket) => void): void {
    const { dial } = directSockets(0);
    vi.spyOn(sockets, 'dial').mockImplementation(async (...args) => {
      const socket = await dial(...args);
      use(socket);
      return socket;
    });
  }

  test('go directly to the other cell and report their byte count', async () => {
    expect(await (await filled()).isRelayed()).toBe(false);
  });

  test.each<[string, (cells: Cells) => unknown]>([
    [
      'a firewall drops the connection',
      ({ a }) => vi.spyOn(a.sockets, 'dial').mockImplementation((_, inTime) => untilAborted(inTime)),
    ],
    ['the port is closed', ({ a }) => vi.spyOn(a.sockets, 'dial').mockRejectedValue(new Error('refused'))],
    [
      'the receiver cannot listen',
      ({ b }) => vi.spyOn(b.sockets, 'listen').mockRejectedValue(new Error('not here')),
    ],
    ['the socket closes before the transfer', (cells) => afterDial(cells, (socket) => socket.close())],
  ])('are relayed through the server when %s', async (_, hinder) => {
    const cells = await filled();
    hinder(cells);
    expect(await cells.isRelayed()).toBe(true);
  });

  test('are relayed through the server after a direct connection fails mid-copy', async () => {
    const cells = await filled();
    afterDial(cells, (socket) => {
      const send = socket.send.bind(socket);
      socket.send = (data) => (data.length > 100_000 ? Promise.resolve(socket.close()) : send(data));
    });
    await expect(cells.copy()).rejects.toMatchObject({
      message: 'host a: the connection to the other host was lost',
      hint: 'try again; Skep will relay the next transfer through the cluster leader',
    });
    expect(await cells.isRelayed()).toBe(true);
  });

  test('stay direct after a receiver error, which is attributed to the receiver', async () => {
    const cells = await filled();
    vi.spyOn(cells.b.copier, 'receive').mockRejectedValueOnce(new Error('its disk is gone'));
    await expect(cells.copy()).rejects.toMatchObject({ cellId: 'b' });
    expect(await cells.isRelayed()).toBe(false);
  });
});
