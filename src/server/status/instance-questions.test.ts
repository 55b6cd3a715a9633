/** Tests which cells `why` queries, and how it handles their responses and timeouts. */
import { expect, test } from 'vitest';
import { buildActual, buildCell, buildDesired, buildState, builtAt } from '../../../test/kit/builders.ts';
import { inSpans } from '../../../test/kit/in-spans.ts';
import { socketPair } from '../../../test/kit/socket-pair.ts';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import type { StreamRequest } from '../../api/cells/cell-protocol.ts';
import { type ChannelName, packFrame } from '../../api/cells/stream-frames.ts';
import type { ActivityAnswer, InstanceActivity } from '../../api/workloads/instance-activity.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import type { CellId } from '../../model/ids.ts';
import { explain as explainNow, type WhyQuestion, type WhyState } from '../../wording/status/why.ts';
import { questionsOf } from '../../wording/status/why-groups.ts';
import { askWhatCellsDo } from './instance-questions.ts';

const explain = (state: WhyState, question: WhyQuestion) =>
  inSpans(explainNow(state, question), question.now);

const now = builtAt + 50_000;
const desired = buildDesired({ instances: 20 });

function stateOf(actual: readonly ActualLrp[]) {
  const cells = [buildCell('a'), buildCell('b')];
  return buildState({ desired: [desired], actual, cells });
}

const starting = (index: number, cellId: string, secondsAgo = 50): ActualLrp =>
  buildActual({ index, cellId, state: 'CLAIMED', since: now - secondsAgo * 1_000 });

const pulling: InstanceActivity = {
  cellId: 'a',
  // The cell's clock is an hour ahead.
  at: now + 3_600_000,
  phase: 'pulling',
  since: now + 3_600_000 - 40_000,
  image: 'big:1',
  progress: '1 of 3 layers',
};

type Answer = { readonly channel: ChannelName; readonly text: string } | SkepError | 'silence' | 'end';
const says = (doing: unknown): Answer => ({ channel: 'stdout', text: JSON.stringify(doing) });

/** Runs `why` against stubbed cells. A cell missing from `answers` is disconnected. */
async function ask(actual: readonly ActualLrp[], index: number | undefined, answers: Record<string, Answer>) {
  const clock = virtualClock();
  const state = stateOf(actual);
  const asked: string[] = [];
  let open = 0;
  const dispatcher = {
    async openStream(cellId: CellId, request: StreamRequest) {
      if (request.kind === 'consoles' && request.doing === true) asked.push(cellId);
      const answer = answers[cellId] ?? new SkepError('Unavailable', `cell ${cellId} has no link here`);
      if (answer instanceof SkepError) throw answer;
      const { left, right } = socketPair();
      open += 1;
      void left.closed.then(() => (open -= 1));
      if (answer === 'end') right.close(1000, '');
      else if (answer !== 'silence') {
        void right.send(packFrame(answer.channel, new TextEncoder().encode(answer.text)));
      }
      return left;
    },
  };
  const question = { guid: 'web', index };
  const answering = askWhatCellsDo(
    { dispatcher, clock },
    questionsOf(state, question),
    new AbortController().signal,
  );
  let told: ReadonlyMap<string, ActivityAnswer> | undefined;
  void answering.then((answer) => {
    told = answer;
  });
  await clock.settle();
  const before = told !== undefined;
  await clock.advance(1_500);
  const why = explain(state, { ...question, now, told: await answering });
  await clock.settle();
  expect({ open, timers: clock.pendingTimers }).toEqual({ open: 0, timers: 0 });
  return { why, asked, isAtOnce: before };
}

test("includes the cell's details for a starting instance, timed by the cell's clock", async () => {
  const { why, asked, isAtOnce } = await ask([starting(0, 'a')], 0, { a: says(pulling) });
  expect({ asked, isAtOnce }).toEqual({ asked: ['a'], isAtOnce: true });
  expect(why?.summary).toBe(
    'has been starting on a for 50 s: the host has been pulling image big:1 for 40 s (1 of 3 layers)',
  );
  expect(why?.instances[0]).toMatchObject({
    doing: pulling,
    hint: expect.stringContaining('it makes progress'),
  });
  expect(why?.instances[0]?.silence).toBeUndefined();
});

test.each<[string, Answer, RegExp]>([
  [
    'has its output',
    says({ cellId: 'a', at: now, phase: 'crashed', hasPrevious: true }),
    /logs web\/0 --previous$/,
  ],
  [
    'no longer has its output',
    says({ cellId: 'a', at: now, phase: 'crashed', hasPrevious: false }),
    /logs -f web\/0$/,
  ],
  ['is too old to report that', says([]), /logs web\/0 --previous$/],
  ['does not respond', 'silence', /logs web\/0 --previous$/],
])('chooses the hint for a crash when the cell %s', async (_name, answer, hint) => {
  const crashes = [{ cellId: 'a' as CellId, at: now }];
  const crashed = buildActual({
    state: 'CRASHED',
    crashCount: 3,
    crashReason: 'Exited with status 3',
    crashes,
  });
  const { why, asked } = await ask([crashed], undefined, { a: answer });
  expect(asked).toEqual(['a']);
  expect(why?.instances[0]?.hint).toMatch(hint);
});

test.each<[string, Answer | undefined, string]>([
  ['does not respond', 'silence', 'could not get details from host a: the host did not respond within 1.5 s'],
  ['is not connected', undefined, 'could not get details from host a: cell a has no link here'],
  ['ends the stream', 'end', 'could not get details from host a: the host sent no response'],
  [
    'refuses',
    {
      channel: 'control',
      text: JSON.stringify({ kind: 'error', code: 'ResourceNotFound', message: 'unheard of' }),
    },
    'could not get details from host a: unheard of',
  ],
  [
    'is newer',
    says({ ...pulling, phase: 'dreaming' }),
    "could not get details from host a: this Skep version cannot parse the host's response",
  ],
  [
    'sends invalid JSON',
    { channel: 'stdout', text: '{' },
    "could not get details from host a: this Skep version cannot parse the host's response",
  ],
])('still responds, with a note, when a cell %s', async (_name, answer, silence) => {
  const { why } = await ask([starting(0, 'a')], undefined, answer === undefined ? {} : { a: answer });
  expect(why?.instances[0]?.silence).toBe(silence);
  expect(why?.instances[0]?.summary).toMatch(/^has been starting on a for 50 s \(its image is being pulled/);
  expect(why?.instances[0]?.summary).toContain(`; ${silence}`);
});

test("queries an LRP's five longest-starting instances in parallel", async () => {
  const actual = Array.from({ length: 8 }, (_, index) =>
    starting(index, index % 2 === 0 ? 'a' : 'b', 10 + index),
  );
  actual.push(buildActual({ index: 9, cellId: 'a', state: 'RUNNING', routable: true, since: builtAt }));
  actual.push(buildActual({ index: 10 }));
  const { why, asked } = await ask(actual, undefined, { a: says(pulling), b: 'silence' });
  expect(asked).toEqual(['b', 'a', 'b', 'a', 'b']);
  const known = why?.instances.filter((one) => one.doing ?? one.silence).map((one) => one.actual.index);
  expect(known).toEqual([3, 4, 5, 6, 7]);
});

test('for a running instance, adds only what its record does not show', async () => {
  const runs = buildActual({ cellId: 'a', state: 'RUNNING', routable: true, since: builtAt });
  const well = { cellId: 'a', at: now, phase: 'running', since: builtAt, checks: [] };
  expect((await ask([runs], 0, { a: says(well) })).why?.summary).toBe('has been running on a for 50 s');
  const crashed = { cellId: 'a', at: now, phase: 'crashed', since: now - 2_000, reason: 'out of memory' };
  expect((await ask([runs], 0, { a: says(crashed) })).why?.summary).toBe(
    'has been running on a for 50 s; its host reports: it crashed 2 s ago: out of memory',
  );
  expect((await ask([runs], undefined, { a: says(crashed) })).asked).toEqual([]);
  expect((await ask([runs], 0, { a: 'silence' })).why?.summary).toContain(
    '; could not get details from host a',
  );
});
