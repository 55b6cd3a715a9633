import { expect, test } from 'vitest';
import { seededRng } from '../../../base/core/rng.ts';
import { type AlertChannel, alertStateSchema, noAlerts } from '../../../model/alert.ts';
import { isMuted, mutesInForce } from './audience.ts';
import { decide, firingMax } from './decide.ts';
import { type History, type Observed, observe } from './history.ts';
import { nextMessage, withDelivery } from './messages.ts';

const incident = (subject: string, more: Partial<Observed> = {}): Observed => ({
  key: subject,
  code: 'lrp.unhealthy',
  subject,
  severity: 'error',
  applications: ['shop'],
  title: subject,
  text: 'why',
  affected: [],
  covers: [],
  afterMs: 20_000,
  isEvent: false,
  ...more,
});
const web = incident('web');
const weak = incident('web', { severity: 'warning', afterMs: 120_000 });
const host = incident('h1', { code: 'cell.lost', covers: ['web'] });

const channel = (id: string, more: Partial<AlertChannel> = {}): AlertChannel => ({
  v: 1,
  name: id,
  id,
  kind: 'webhook',
  shown: '',
  applications: [],
  severity: 'warning',
  addedAt: 0,
  addedBy: 'ann',
  ...more,
});

/** Simulates a leader whose channels accept every message immediately. */
class Play {
  state = noAlerts;
  history: History | undefined;
  mutes: { target?: string }[] = [];
  now = 1e12;
  tokens = 10;
  readonly got: Record<string, string[]> = {};
  lastId = '';
  readonly #rng = seededRng(1);
  readonly #channels: AlertChannel[];

  constructor(channels = [channel('all')]) {
    this.#channels = channels;
    for (const { id } of channels) this.got[id] = [];
  }

  for(seconds: number, ...incidents: Observed[]): this {
    for (let left = seconds; left > 0; left -= 5) this.#look(incidents);
    return this;
  }

  #look(incidents: Observed[]): void {
    this.now += 5_000;
    const { now } = this;
    const isUnknown = (key: string) => incidents.some(({ covers }) => covers.includes(key));
    const look = { incidents, alerts: this.state.alerts, isUnknown, stepMs: this.history && 5_000, now };
    this.history = observe(this.history ?? new Map(), look);
    const situation = {
      history: this.history,
      channels: this.#channels,
      mayResolve: true,
      isMuted: isMuted.bind(undefined, this.mutes),
    };
    this.state = alertStateSchema.parse(decide(this.state, situation, this.#rng));
    for (const one of this.#channels) {
      const allowance = { tokens: this.tokens, failedId: undefined };
      const next = nextMessage(this.state, one, situation, allowance, { clusterId: 'c', server: 's', now });
      if (next === undefined) continue;
      const { state, severity, title } = next.message;
      this.got[one.id]?.push(`${state === 'firing' ? severity : state} ${title}`);
      this.lastId = next.message.id;
      this.state = withDelivery(this.state, one.id, next.ids);
    }
  }
}

const once = ['error web', 'resolved web'];

test('does not send short incidents, however often they recur', () => {
  const play = new Play();
  for (let n = 0; n < 10; n++) play.for(15, web).for(90);
  expect(play.got['all']).toEqual([]);
});

test.each([
  [10, 10],
  [40, 40],
  [300, 55],
])('sends one alert for an incident that flaps, %i s on and %i s off', (there, away) => {
  const play = new Play();
  for (let n = 0; n < 30; n++) play.for(there, web).for(away);
  expect(play.got['all']).toEqual(['error web']);
  expect(play.for(200).got['all']).toEqual(once);
});

test('resends alerts after a restore, since they may have been resolved after the backup', () => {
  const restore = incident('restore', { code: 'store.restored', afterMs: 0, isEvent: true });
  const play = new Play().for(60, web);
  play.history = undefined;
  expect(play.for(10, restore).for(60, restore, web).got['all']).toEqual([
    'error web',
    'error restore',
    'error web',
  ]);
});

test('alerts again when a resolved incident recurs, then stays open while it flaps', () => {
  const play = new Play();
  for (let n = 0; n < 30; n++) play.for(60, web).for(240);
  expect(play.for(900).got['all']).toEqual([...once, ...once]);
  expect(play.for(1_000).state.alerts).toEqual([]);
  expect(play.for(30, web).for(70).got['all']).toHaveLength(6);
});

test('resends a warning that becomes an error, and sends only the error to an errors-only channel', () => {
  const play = new Play([channel('all'), channel('pager', { severity: 'error' })]);
  play.for(130, weak).for(10, web).for(100, weak);
  expect(play.got).toEqual({ all: ['warning web'], pager: [] });
  play.for(30, web).for(600, weak);
  expect(play.got).toEqual({ all: ['warning web', 'error web'], pager: once });
  expect(play.for(900).got).toEqual({ all: ['warning web', ...once], pager: once });
});

test('sends one alert for an incident that alternates between error and warning', () => {
  const play = new Play();
  for (let n = 0; n < 30; n++) play.for(25, web).for(40, weak);
  expect(play.got['all']).toEqual(['error web']);
});

test("an application's channel gets its alerts, including one that spreads to it later", () => {
  const play = new Play([
    channel('shop', { applications: ['shop'] }),
    channel('blog', { applications: ['blog'] }),
  ]);
  play.for(60, host, incident('cluster', { applications: [] }));
  expect(play.got).toEqual({ shop: ['error h1'], blog: [] });
  play.for(10, { ...host, applications: ['blog'] }).for(70);
  expect(play.got).toEqual({ shop: ['error h1', 'resolved h1'], blog: ['error h1', 'resolved h1'] });
});

test('suppresses an effect during its cause and for a minute after, then sends it', () => {
  const cause = ['error h1', 'resolved h1'];
  expect(new Play().for(600, host, web).for(50, web).for(100).got['all']).toEqual(cause);
  expect(new Play().for(600, host).for(80, web).got['all']).toEqual(['error h1', 'error web', 'resolved h1']);
});

test('does not resolve an alert just because another cause now covers it', () => {
  expect(new Play().for(60, web).for(600, host).for(100, web).got['all']).toEqual([
    'error web',
    'error h1',
    'resolved h1',
  ]);
});

const lostWith = (...outages: string[]): Observed => ({ ...host, covers: outages, outages });

test("resends a lost host's alert once if it takes more services down, even under a new leader", () => {
  const play = new Play().for(60, lostWith('web')).for(40).for(60, lostWith('web')).for(40);
  expect(play.got['all']).toEqual(['error h1']);
  play.history = undefined;
  play.for(30, lostWith('db', 'takeover'));
  expect(play.got['all']).toEqual(['error h1', 'error h1']);
  for (let n = 0; n < 10; n++) play.for(30).for(40, lostWith('web', 'db')).for(40, lostWith('takeover'));
  expect(play.for(300).got['all']).toEqual(['error h1', 'error h1', 'resolved h1']);
});

test('does not escalate for an outage that is short, muted or already reported', () => {
  const other = { ...lostWith('both'), key: 'h2', title: 'h2' };
  const play = new Play().for(60, lostWith()).for(60, incident('db'), lostWith());
  play.for(15, lostWith('short')).for(60, lostWith('db', 'both'), other).for(60, lostWith('db'));
  expect(play.got['all']).toEqual(['error h1', 'error db', 'error h2', 'resolved h2']);
  play.mutes = [{}];
  expect(play.for(60, lostWith('db', 'more')).got['all']).toHaveLength(4);
  play.mutes = [];
  expect(play.for(60, lostWith('db', 'more')).got['all']?.slice(4)).toEqual(['error h1']);
});

test('alerts again when a service moves from one lost host to another', () => {
  const other = (...outages: string[]) => ({ ...lostWith(...outages), key: 'h2', title: 'h2' });
  const play = new Play().for(60, lostWith('web'), other()).for(40, lostWith());
  expect(play.for(30, lostWith(), other('web')).got['all']).toEqual(['error h1', 'error h2', 'error h2']);
});

test('an alert that spreads to another application reaches its channel once, and stays open in both', () => {
  const play = new Play(['shop', 'blog'].map((name) => channel(name, { applications: [name] })));
  play.for(60, lostWith('web')).for(60, { ...lostWith('blog'), applications: ['blog'] });
  expect(play.got).toEqual({ shop: ['error h1', 'error h1'], blog: ['error h1'] });
});

test('resolves a second outage after five minutes, and a third after fifteen', () => {
  const play = new Play().for(60, web).for(600).for(200, web);
  expect(play.for(305).got['all']).toEqual([...once, ...once]);
  expect(play.for(300).for(60, web).for(890).got['all']).toHaveLength(5);
  expect(play.for(15).got['all']).toHaveLength(6);
});

test('sends no resolution for an event', () => {
  const event = incident('web', { isEvent: true, afterMs: 0 });
  expect(new Play().for(600, event).for(600).got['all']).toEqual(['error web']);
});

test('sends an old incident even if the leader changes every fifteen seconds', () => {
  const play = new Play();
  const old = { ...weak, since: play.now };
  for (let term = 0; term < 12; term++) {
    play.history = undefined;
    play.for(15, old);
  }
  expect(play.got['all']).toEqual(['warning web']);
});

test('a mute suppresses new alerts, but not the resolution of sent ones', () => {
  const play = new Play().for(30, web);
  play.mutes = [{}];
  expect(play.for(100, web, incident('db')).for(100).got['all']).toEqual(once);
  play.mutes = [];
  expect(play.for(100).got['all']).toEqual(once);
});

test.each<[string, Observed, boolean]>([
  ['web', web, true],
  ['we', web, false],
  ['shop', web, true],
  ['lrp.unhealthy', web, true],
  ['shop', incident('web', { applications: ['shop', 'blog'] }), false],
  ['shop', host, false],
  ['h1', incident('h1:/data', { code: 'disk.full' }), true],
  ['h1', incident('h10', { code: 'cell.lost' }), false],
])('matches a mute of %s against an alert: case %#', (target, about, expected) => {
  expect(isMuted([{ target }], about)).toBe(expected);
});

test('ignores a mute dated in the future', () => {
  expect(mutesInForce([{ at: 2e12, until: 2e12 + 1, by: 'ann' }], 1e12)).toEqual([]);
});

test('thousands of warnings and events keep the record small, and delay no error', () => {
  const long = { text: 'x'.repeat(1e5), affected: Array<string>(500).fill('y'.repeat(30)), afterMs: 0 };
  const many = Array.from({ length: 2_000 }, (_, n) =>
    incident(`w${n}`, { ...long, ...(n % 2 === 0 ? { severity: 'warning' } : { isEvent: true }) }),
  );
  const play = new Play().for(10, ...many);
  expect(play.state.alerts).toHaveLength(2 * firingMax);
  expect(JSON.stringify(play.state).length).toBeLessThan(250_000);
  play.tokens = 1;
  expect(play.for(25, ...many, web).got['all']).toEqual(['error 200 problems', 'error web']);
});

test('long-lived notices do not crowd out events', () => {
  const notices = Array.from({ length: firingMax }, (_, n) =>
    incident(`w${n}`, { code: 'image.newer', severity: 'warning', isEvent: true }),
  );
  const play = new Play().for(30, ...notices).for(30, ...notices, incident('job', { isEvent: true }));
  expect(play.got['all']?.at(-1)).toBe('error job');
});

test('many warnings with one code do not crowd out a warning with another', () => {
  const callbacks = Array.from({ length: firingMax + 5 }, (_, n) =>
    incident(`t${n}`, { code: 'task.callback', severity: 'warning' }),
  );
  const web = incident('web', { severity: 'warning' });
  const play = new Play().for(30, ...callbacks).for(60, ...callbacks, web);
  expect(play.got['all']?.at(-1)).toBe('warning web');
  expect(play.state.alerts).toHaveLength(firingMax + 1);
});

test('gives summaries the same ID only if they cover the same alerts', () => {
  const summaryId = (missing: string): string => {
    const play = new Play();
    const incidents = ['a', 'b', 'c', 'd'].map((name) => incident(name));
    play.tokens = 0;
    play.for(30, ...incidents);

    play.tokens = 1;
    play.for(5, ...incidents.filter(({ key }) => key !== missing));
    expect(play.got['all']).toEqual(['error 3 problems']);
    return play.lastId;
  };

  expect(summaryId('c')).toBe(summaryId('c'));
  expect(summaryId('c')).not.toBe(summaryId('d'));
});
