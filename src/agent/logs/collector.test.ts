import { appendFileSync, readdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { LogWorld, numbers, textOf } from '../../../test/kit/logs/log-world.ts';

const lines = (from: number, to: number): string[] => numbers(from, to, '\n');

describe("collecting from Docker's log files", () => {
  test.each([{ compress: false }, { compress: true }])(
    'each line is stored once through rotations and restarts of the agent: %o',
    async (how) => {
      const world = new LogWorld();
      const web = world.run('a', { maxBytes: 4_000, ...how });
      await world.observe();
      for (let from = 0; from < 700; from += 70) {
        if (from % 140 === 0) await world.restart(() => web.write(lines(from, from + 70)));
        else web.write(lines(from, from + 70));
        await world.observe();
      }
      web.write([...lines(700, 710), 'no newline']);
      await world.remove(web);
      expect(await world.texts('a')).toEqual([...numbers(0, 710), 'no newline']);
      expect(await world.logs.list()).toMatchObject([
        { guid: 'web', application: 'default', isEnded: true, next: 711 },
      ]);
    },
  );

  test('records a gap between the surrounding lines if the engine rotates lines away while the agent is down', async () => {
    const world = new LogWorld();
    const web = world.run('a', { maxBytes: 1_000 });
    web.write(lines(0, 5), 'stdout', 1_000);
    await world.observe();
    await world.restart(() => web.write(lines(5, 200), 'stdout', 9_000));
    const { entries } = await world.read('a');
    expect(entries[5]).toMatchObject({ kind: 'gap', reason: 'rotated', from: 1_000, at: 9_000 });
    expect(entries.slice(6).map(textOf)).toEqual(numbers(206 - entries.length, 200));
  });

  test('stores the log of a container that exited unobserved, with a gap if its first file is gone', async () => {
    const world = new LogWorld();
    const [short, long] = [world.run('a'), world.run('b', { maxBytes: 1_000 })];
    short.write(lines(0, 3));
    long.write(lines(0, 200));
    await world.remove(short);
    await world.remove(long);
    expect(await world.texts('a')).toEqual(numbers(0, 3));
    const [first, ...rest] = await world.texts('b');
    expect([first, rest]).toEqual(['[gap rotated]', numbers(200 - rest.length, 200)]);
  });

  test('with max-file 1, records a gap for each truncation, even if the file has regrown to its old size', async () => {
    const world = new LogWorld();
    const web = world.run('a', { maxBytes: 800, maxFiles: 1 });
    web.write(lines(10, 13));
    await world.observe();
    web.write(lines(13, 26));
    await world.observe();
    await world.restart(() => web.write(lines(26, 28)));
    const gap = '[gap rotated]';
    expect(await world.texts('a')).toEqual([gap, ...numbers(10, 13), gap, ...numbers(21, 28)]);
  });

  test.each([true, false])(
    'ends the log with a gap if the container is removed externally (agent down: %s)',
    async (isAway) => {
      const world = new LogWorld();
      const web = world.run('a');
      web.write(lines(0, 2));
      await world.observe();
      web.write(lines(2, 3));
      if (isAway) await world.restart(() => world.remove(web, false));
      else {
        await world.remove(web, false);
        world.logs.onEvent({ kind: 'gone', ...web.view });
      }
      await expect.poll(() => world.texts('a')).toEqual([...numbers(0, isAway ? 2 : 3), '[gap removed]']);
    },
  );

  test('waits for a partially written record, and records a gap for a torn one', async () => {
    const world = new LogWorld();
    const web = world.run('a');
    web.write(lines(0, 1));
    appendFileSync(web.path, '{"log":"half');
    await world.observe();
    expect(await world.texts('a')).toEqual(['line 0']);
    appendFileSync(web.path, Buffer.alloc(300_000));
    web.write(lines(1, 3));
    await world.observe();
    await world.restart();
    expect(await world.texts('a')).toEqual(['line 0', '[gap damaged]', 'line 1', 'line 2']);
  });

  test('reads what remains of a truncated compressed file, then records a gap', async () => {
    const world = new LogWorld();
    const web = world.run('a', { maxBytes: 700_000, compress: true });
    web.write(lines(0, 9_000));
    truncateSync(`${web.path}.1.gz`, readFileSync(`${web.path}.1.gz`).length - 5_000);
    truncateSync(web.path);
    await world.remove(web);
    const texts = await world.texts('a');
    const stored = texts.filter((text) => text !== '[gap damaged]');
    expect([stored.length > 3_000, texts.at(-1)]).toEqual([true, '[gap damaged]']);
    expect(stored).toEqual(numbers(0, stored.length));
  });

  test("records a gap if an exited container's file has no complete record", async () => {
    const world = new LogWorld();
    const web = world.run('a');
    appendFileSync(web.path, '{"log":"half');
    await world.remove(web);
    expect(await world.texts('a')).toEqual(['[gap damaged]']);
  });

  test("does not duplicate lines when a power failure truncates the engine's file", async () => {
    const world = new LogWorld();
    const web = world.run('a');
    web.write(lines(0, 9), 'stdout', 1_000);
    await world.observe();
    await world.restart(() => {
      truncateSync(web.path, readFileSync(web.path).indexOf('{"log":"line 3'));
      web.write(['later\n'], 'stdout', 2_000);
    });
    expect(await world.texts('a')).toEqual([...numbers(0, 9), '[gap damaged]', 'later']);
  });

  test('stores binary data and text that resembles a gap marker as ordinary lines', async () => {
    const world = new LogWorld();
    const web = world.run('a');
    web.write(['\u0000\u001b[2J\ud800\r\n', '\n', '5 ! rotated 1\n']);
    const time = '2026-01-01T00:00:00Z';
    appendFileSync(
      web.path,
      Buffer.from(`{"log":"\xff\xfe\\n","stream":"stderr","time":"${time}"}\n`, 'latin1'),
    );
    await world.observe();
    expect(await world.texts('a')).toEqual(['\u0000\u001b[2J\ufffd\r', '', '5 ! rotated 1', '\ufffd\ufffd']);
  });
});

test('records a gap in each active log when the engine restarts', async () => {
  const world = new LogWorld();
  const [busy, quiet] = [world.run('a'), world.run('b')];
  quiet.write(lines(0, 1), 'stdout', world.now() - 60_000);
  await world.observe();
  busy.write(lines(0, 1));
  world.logs.engineLost();
  await world.observe();
  await expect.poll(() => world.texts('a')).toEqual(['line 0', '[gap engine]']);
  expect(await world.texts('b')).toEqual(['line 0']);
});

describe('secrets', () => {
  test('keeps a 3 MB line intact and masks secrets at any split point, even across a restart', async () => {
    const world = new LogWorld();
    const secret = 'hunter2-'.repeat(40);
    world.secrets = [{ name: 'db', text: secret }];
    const web = world.run('a', { maxBytes: 1_500_000 });
    const long = `é${secret}`.repeat(9_400);
    web.write([long.slice(0, 2_000_000)]);
    web.write(['between\n'], 'stderr');
    await world.observe();
    await world.restart(() => web.write([`${long.slice(2_000_000)}\n`, 'after\n']));
    const { entries } = await world.read('a');
    const ofStream = (name: string) => entries.filter((one) => one.kind !== 'line' || one.stream === name);
    const shown = ofStream('stdout').map((one) => one.text + ('goesOn' in one ? '' : '\n'));
    expect(shown.join('')).toBe(`${'é[secret db]'.repeat(9_400)}\nafter\n`);
    expect(ofStream('stderr').map(textOf)).toEqual(['between']);
  });

  test('a long line is stored in pieces of at most 61,440 bytes that split no character', async () => {
    const world = new LogWorld();
    const long = `x${'🐝'.repeat(750_000)}`;
    world.run('a').write([`${long}\n`]);
    await world.observe();
    const pieces = await world.texts('a');
    expect(pieces.join('') === long).toBe(true);
    expect(Math.max(...pieces.map((piece) => Buffer.byteLength(piece)))).toBe(61_440);
  });

  test('masks each line of a multiline secret', async () => {
    const world = new LogWorld();
    world.secrets = [{ name: 'key', text: 'first-half-of-it\nsecond-half-of-it\n' }];
    world.run('a').write(['key: first-half-of-it\n', 'second-half-of-it.\n']);
    await world.observe();
    expect(await world.texts('a')).toEqual(['key: [secret key]', '[secret key].']);
  });

  test('masks a key wrapped across lines, but not a bare URL scheme', async () => {
    const world = new LogWorld();
    const key = 'q8Zr1LmW5vXc3TbN7kPd9HsJ2fGy6AeU';
    world.secrets = [
      { name: 'key', text: key },
      { name: 'url', text: 'postgres://shop-db1/orders' },
    ];
    const wrapped = [`key: ${key.slice(0, 11)}`, `  ${key.slice(11, 22)}\r`, `${key.slice(22)} is wrong`];
    world.run('a').write([...wrapped, 'at postgres://'].map((line) => `${line}\n`));
    await world.observe();
    expect(await world.texts('a')).toEqual([
      'key: [secret key]',
      '  [secret key]\r',
      '[secret key] is wrong',
      'at postgres://',
    ]);
  });

  test('stores nothing until the secrets are available, and records a gap if the container is removed first', async () => {
    const world = new LogWorld();
    world.secrets = undefined;
    const [stays, goes] = [world.run('a'), world.run('b')];
    for (const one of [stays, goes]) one.write(['hunter2\n']);
    const reason = expect.stringContaining('no server answers (run docker logs)') as string;
    expect(await world.observe()).toMatchObject([
      { key: 'a', reason },
      { key: 'b', reason },
    ]);
    await world.remove(goes);
    world.secrets = [{ name: 'db', text: 'hunter2' }];
    await world.clock.advance(12_000);
    expect([await world.texts('a'), await world.texts('b')]).toEqual([['[secret db]'], ['[gap secrets]']]);
  });
});

describe('engine API', () => {
  test('stores identical lines with the same timestamp exactly once each across reconnects', async () => {
    const world = new LogWorld();
    const web = world.run('a', { isHidden: true });
    web.write(['same\n', 'same\n'], 'stdout', 5_000);
    await world.observe();
    await expect.poll(() => world.texts('a')).toHaveLength(2);
    await world.restart(() => web.write(['same\n', 'other\n'], 'stdout', 5_000));
    web.write(['last\n'], 'stdout', 4_999);
    await world.remove(web);
    expect(await world.texts('a')).toEqual(['same', 'same', 'same', 'other', 'last']);
  });

  test('records a gap if the engine no longer has the last stored line', async () => {
    const world = new LogWorld();
    const web = world.run('a', { isHidden: true });
    web.write(['old\n'], 'stdout', 5_000);
    await world.observe();
    await expect.poll(() => world.texts('a')).toHaveLength(1);
    await world.restart(() => web.lines.splice(0, 1, { at: 9_000, stream: 'stdout', text: 'new' }));
    await world.remove(web);
    expect(await world.texts('a')).toEqual(['old', '[gap rotated]', 'new']);
  });
});

test('[diego 335] a rate limit drops the rest of each second and reports it once, even across a restart', async () => {
  const world = new LogWorld();
  const web = world.run('a', {}, { logLimit: { lines: 3, bytes: 30 } });
  web.write(lines(0, 2), 'stdout', 1_100);
  await world.observe();
  await world.restart(() => web.write(lines(2, 9), 'stdout', 1_900));
  await world.restart(() => web.write(lines(9, 11), 'stderr', 1_999));
  web.write(['short\n', `${'x'.repeat(26)}\n`, 'a\n'], 'stdout', 2_000);
  web.write(['clock set back\n'], 'stdout', 0);
  expect(await world.texts('a')).toEqual([
    ...numbers(0, 3),
    'app instance exceeded log rate limit (3 log-lines/sec)',
    'short',
    'app instance exceeded log rate limit (30 bytes/sec)',
    'clock set back',
  ]);
});

test.each([
  ['truncated', (file: Buffer, at: number) => file.subarray(0, at)],
  ['zeroed', (file: Buffer, at: number) => file.fill(0, at, Math.min(file.length, at + 90))],
  ['flipped', (file: Buffer, at: number) => file.fill((file[at] ?? 0) ^ 4, at, at + 1)],
])('restores the lines of a file left %s by a power failure, at the same positions', async (_, tear) => {
  const world = new LogWorld();
  const web = world.run('a');
  for (let from = 0; from < 40; from += 10) {
    web.write(lines(from, from + 10));
    await world.observe();
  }
  const path = join(world.directory, 'a', readdirSync(join(world.directory, 'a'))[0] ?? '');
  const whole = readFileSync(path);
  for (let at = 0; at < whole.length; at += 67) {
    await world.restart(() => writeFileSync(path, tear(Buffer.from(whole), at)));
    expect(await world.texts('a')).toEqual(numbers(0, 40));
    expect((await world.read('a', 33)).entries.map(textOf)).toEqual(numbers(33, 40));
  }
});
