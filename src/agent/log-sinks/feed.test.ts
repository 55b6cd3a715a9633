import { expect, onTestFinished, test } from 'vitest';
import { FakeLogStore, logLine, logSource } from '../../../test/kit/logs/fake-log-store.ts';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { seededRng } from '../../base/core/rng.ts';
import { silentLog } from '../../base/log.ts';
import type { LogSource } from '../logs/core/stored-log.ts';
import { Feed } from './feed.ts';
import { type Refusal, type Sender, SinkError, type SinkLine } from './sender.ts';

/** A cell with one sink. Its target keeps lines only when it confirms them, at most every `windowMs`. */
class Fixture implements Sender {
  readonly clock = virtualClock();
  readonly logs = new FakeLogStore({ now: () => this.clock.now() });
  readonly kept: string[] = [];
  /** The number of lines in each call of `send`. */
  readonly sends: number[] = [];
  addedAt = this.clock.now();
  windowMs = 0;
  confirmMs = 0;
  failure: Error | undefined;
  refusal: Refusal | undefined;
  hangs = false;
  file: string | undefined;
  diskError: Error | undefined;
  feed!: Feed;
  stop!: () => Promise<void>;
  #open: string[] = [];
  #openedAt = 0;

  start(applications: string[] = []): this {
    const { clock, logs, addedAt } = this;
    const life = new AbortController();
    onTestFinished(() => life.abort());
    const write = async (text: string): Promise<void> => {
      if (this.diskError) throw this.diskError;
      this.file = text;
    };
    const file = { read: async () => this.file, write };
    const parts = { logs, clock, file, rng: seededRng(1), log: silentLog };
    this.feed = new Feed({ ...parts, sink: { applications, addedAt }, open: async () => this });
    const done = this.feed.run(life.signal);
    this.stop = async () => {
      life.abort();
      await clock.advance(5_000);
      await done;
    };
    return this;
  }

  writes(texts: readonly string[], source: Partial<LogSource> = {}, at = this.clock.now()): string {
    return this.logs.add(
      logSource(source),
      texts.map((text) => logLine(at, text)),
    );
  }

  seconds(count: number): Promise<void> {
    return this.clock.advance(count * 1_000);
  }

  async send(lines: readonly SinkLine[], signal: AbortSignal): Promise<Refusal | undefined> {
    this.sends.push(lines.length);
    if (this.hangs) await this.clock.sleep(3_600_000, signal);
    // As with syslog, a write may succeed though the target is gone.
    if (this.failure && this.windowMs === 0) throw this.failure;
    if (this.#open.length === 0) this.#openedAt = this.clock.monotonic();
    this.#open.push(...lines.map(({ entry }) => entry.text));
    return this.refusal;
  }

  get isConfirmDue(): boolean {
    return this.clock.monotonic() - this.#openedAt >= this.windowMs;
  }

  async confirm(signal: AbortSignal): Promise<void> {
    if (this.confirmMs > 0) await this.clock.sleep(this.confirmMs, signal);
    if (this.failure) throw this.failure;
    this.kept.push(...this.#open.splice(0));
  }

  close(): void {
    this.#open = [];
  }
}

const away = new SinkError('nothing listens');
const numbers = (count: number): string[] => Array.from({ length: count }, (_, at) => String(at));

test("forwards the selected applications' lines from the time the sink was added", async () => {
  const fixture = new Fixture();
  fixture.logs.batchSize = 1;
  fixture.writes(['old', 'older'], { application: 'shop' }, fixture.addedAt - 1);
  await fixture.start(['shop']).seconds(3);
  fixture.writes(['new'], { application: 'shop' });
  fixture.writes(['other'], { application: 'blog', instanceGuid: 'i2' });
  await fixture.seconds(3);
  fixture.writes(['after the clock went back'], { application: 'shop' }, fixture.addedAt - 3_600_000);
  await fixture.seconds(3);
  expect(fixture.kept).toEqual(['new', 'after the clock went back']);
  expect(fixture.feed.progress).toEqual({ behindMs: 0 });
});

test("forwards new lines when the cell's clock is behind the server's", async () => {
  const fixture = new Fixture();
  fixture.addedAt += 3_600_000;
  await fixture.start().seconds(3);
  fixture.writes(['new']);
  await fixture.seconds(3);
  expect(fixture.kept).toEqual(['new']);
});

test.each([0, 30_000])(
  'loses no lines across a target outage and a restart (window %i ms)',
  async (windowMs) => {
    const fixture = Object.assign(new Fixture(), { windowMs }).start();
    fixture.writes(['1']);
    await fixture.seconds(40);
    fixture.failure = away;
    fixture.writes(['2']);
    await fixture.seconds(40);
    expect(fixture.feed.progress).toMatchObject({ behindMs: 40_000, failure: { isLasting: false } });
    await fixture.seconds(80);
    expect(fixture.feed.progress?.failure).toMatchObject({ isLasting: true, reason: 'nothing listens' });
    await fixture.stop();
    fixture.logs.end(fixture.writes(['3'], { instanceGuid: 'i2' }));
    fixture.failure = undefined;
    await fixture.start().seconds(40);
    expect([fixture.kept, fixture.feed.progress]).toEqual([['1', '2', '3'], { behindMs: 0 }]);
  },
);

test('a graceful stop confirms in-flight lines, so none are sent twice', async () => {
  const fixture = Object.assign(new Fixture(), { windowMs: 30_000 }).start();
  fixture.writes(['1']);
  await fixture.seconds(3);
  await fixture.stop();
  await fixture.start().seconds(40);
  expect([fixture.kept, fixture.sends]).toEqual([['1'], [1]]);
});

test('a graceful stop waits for a confirmation in progress', async () => {
  const fixture = Object.assign(new Fixture(), { confirmMs: 1_000 });
  fixture.writes(['1']);
  await fixture.start().seconds(0.5);
  await fixture.stop();
  await fixture.start().seconds(10);
  expect([fixture.kept, fixture.sends]).toEqual([['1'], [1]]);
});

test('counts logs deleted during an outage once, and reports them to the target', async () => {
  const fixture = Object.assign(new Fixture(), { failure: away as Error | undefined }).start();
  const cut = fixture.writes(['1', '2', '3']);
  const gone = fixture.writes(['4'], { instanceGuid: 'i2' });
  await fixture.seconds(60);
  await fixture.stop();
  fixture.logs.delete(cut, 2);
  fixture.logs.delete(gone);
  await fixture.start().seconds(60);
  fixture.failure = undefined;
  await fixture.seconds(60);
  fixture.logs.delete(cut);
  await fixture.seconds(60);
  expect(fixture.kept).toEqual([
    'lines are missing: the host deleted the logs of 1 container before they were sent',
    expect.stringContaining('the host deleted the lines'),
    '3',
  ]);
  expect(fixture.feed.progress?.deleted?.count).toBe(2);
  expect(fixture.file).not.toContain(cut);
});

test('rejected lines do not block others, and their count survives a restart', async () => {
  const fixture = new Fixture().start();
  fixture.refusal = { count: 2, reason: 'too old' };
  for (const text of ['1', '2']) {
    fixture.writes([text]);
    await fixture.seconds(3);
  }
  await fixture.stop();
  await fixture.start().seconds(3);
  expect([fixture.sends, fixture.feed.progress?.refused]).toMatchObject([
    [1, 1],
    { count: 4, reason: 'too old' },
  ]);
});

test("honours the target's retry delay, up to ten minutes", async () => {
  const fixture = Object.assign(new Fixture(), { failure: new SinkError('429', 86_400_000) }).start();
  fixture.writes(['1']);
  await fixture.seconds(590);
  expect(fixture.sends).toHaveLength(1);
  await fixture.seconds(20);
  expect(fixture.sends).toHaveLength(2);
});

test('with a hung target, buffers one batch, reports the lag and can still stop', async () => {
  const fixture = Object.assign(new Fixture(), { hangs: true }).start();
  fixture.writes(numbers(50_000));
  await fixture.seconds(20);
  expect([fixture.sends, fixture.feed.progress?.behindMs]).toEqual([[3_000], 20_000]);
  await fixture.stop();
  fixture.hangs = false;
  fixture.writes(['quiet'], { instanceGuid: 'i2' });
  await fixture.start().seconds(3);
  expect(fixture.kept.filter((text) => text !== 'quiet').join()).toBe(numbers(50_000).join());
  expect(fixture.kept.indexOf('quiet')).toBe(8_000);
});

test.each([(text: string) => text.slice(0, -9), () => '', () => '\0\0\0', () => '{"confirmed":[["a","x"]]}'])(
  'resends lines after a torn position file, and reports why (%#)',
  async (tear) => {
    const fixture = new Fixture().start();
    fixture.writes(['1']);
    await fixture.seconds(3);
    await fixture.stop();
    fixture.file = tear(fixture.file ?? '');
    fixture.writes(['2']);
    await fixture.start().seconds(3);
    expect([fixture.kept, fixture.feed.progress?.note]).toEqual([
      ['1', '1', '2'],
      expect.stringContaining('is corrupted'),
    ]);
  },
);

test('keeps forwarding on a full disk, and saves the position once space is freed', async () => {
  const fixture = new Fixture();
  fixture.diskError = Object.assign(new Error('ENOSPC'), { code: 'ENOSPC' });
  await fixture.start().seconds(3);
  fixture.writes(['1']);
  await fixture.seconds(40);
  expect([fixture.kept, fixture.feed.progress?.note]).toEqual([
    ['1'],
    expect.stringContaining('the disk is full'),
  ]);
  fixture.diskError = undefined;
  await fixture.seconds(40);
  expect([fixture.file, fixture.feed.progress?.note]).toEqual([
    expect.stringContaining('["instance-1",1]'),
    undefined,
  ]);
});

test('an unreadable log does not block the others', async () => {
  const fixture = new Fixture();
  const broken = fixture.writes(['1']);
  fixture.writes(['2'], { instanceGuid: 'i2' });
  const read = fixture.logs.read.bind(fixture.logs);
  fixture.logs.read = (key, options) => {
    if (key === broken) throw Object.assign(new Error('EIO'), { code: 'EIO' });
    return read(key, options);
  };
  await fixture.start().seconds(3);
  expect([fixture.kept, fixture.feed.progress?.note]).toEqual([['2'], 'cannot read a log file for web: EIO']);
});

test('flushes log lines to disk before saving their position', async () => {
  const fixture = new Fixture();
  const key = fixture.writes(['1']);
  const flushes: unknown[] = [];
  fixture.logs.flush = async (keys) => {
    flushes.push([keys, fixture.file]);
    return [];
  };
  await fixture.start().seconds(3);
  expect([flushes, fixture.file]).toEqual([[[[key], undefined]], expect.stringContaining(key)]);
});
