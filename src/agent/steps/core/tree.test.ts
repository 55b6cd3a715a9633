import fc from 'fast-check';
import { expect, test } from 'vitest';
import { codependent, parallel, serial, timeout, tried } from '../../../../test/kit/steps/steps.ts';
import { leavesOf, type Step, type WithSteps } from '../../../model/step-tree.ts';
import { nextSteps, type Progress, stepEnded } from './tree.ts';

const graceMs = 10_000;
const run = (path: string): Step => ({ kind: 'run', path });
const [a, b, c] = [run('a'), run('b'), run('c')];

/** Drives a step tree, round-tripping its progress through JSON each time to simulate agent restarts. */
function tree(work: WithSteps) {
  let [progress, now]: [Progress, number] = [{}, 0];
  const lines: string[] = [];
  const look = () => {
    const next = nextSteps(work, progress, now, graceMs);
    progress = JSON.parse(JSON.stringify(next.progress));
    lines.push(...next.lines.map(({ stream, text }) => `${stream} ${text}`));
    return next;
  };
  const pathOf = ({ step }: { readonly step: Step }) => (step.kind === 'run' ? step.path : '');
  look();
  return {
    lines,
    look,
    open: () => look().open.map((one) => [pathOf(one), one.signal ?? []].flat().join(' ')),
    end(path: string, status = 0, laterMs = 0) {
      const open = look().open.find((one) => pathOf(one) === path);
      if (open === undefined) throw new Error(`${path} does not run`);
      const failure = { isFailed: true, error: `Exited with status ${status}`, status };
      progress = stepEnded(progress, open, status === 0 ? { isFailed: false } : failure);
      now += laterMs;
      return look().outcome;
    },
    pass: (ms: number) => void (now += ms),
  };
}

test('[diego 170] serial stops at the first failure, and cancels only the running step', () => {
  const failing = tree({ main: serial(a, b, c) });
  expect([failing.open(), failing.end('a'), failing.open()]).toEqual([['a'], undefined, ['b']]);
  expect(failing.end('b', 3)).toEqual({
    isFailed: true,
    error: 'step 2 (run b): Exited with status 3',
    step: 'step 2 (run b)',
    status: 3,
  });
  const cancelled = tree({ main: timeout(2_000, serial(a, tried(b), c)) });
  cancelled.end('a');
  cancelled.pass(2_000);
  expect([cancelled.open(), cancelled.look().outcome]).toEqual([['b TERM'], undefined]);
  expect([cancelled.end('b')?.error, cancelled.open()]).toEqual(['exceeded 2s timeout', []]);
});

test('[diego 171] parallel waits for all and joins their errors', () => {
  const steps = tree({ main: parallel(a, b, c) });
  expect([steps.end('c', 2), steps.end('b'), steps.open()]).toEqual([undefined, undefined, ['a']]);
  expect(steps.end('a', 1)?.error).toBe(
    'step 1 (run a): Exited with status 1; step 3 (run c): Exited with status 2',
  );
});

test.each([
  [0, 'Codependent step exited'],
  [4, 'step 3 (run c): Exited with status 4'],
])('[diego 172] codependent cancels the others when one exits with %d', (status, error) => {
  const steps = tree({ main: codependent(a, b, c) });
  expect([steps.end('c', status), steps.open()]).toEqual([undefined, ['a TERM', 'b TERM']]);
  expect([steps.end('a', 143), steps.look().dueAt]).toEqual([undefined, graceMs]);
  steps.pass(graceMs);
  expect([steps.open(), steps.end('b', 137)?.error]).toEqual([['b KILL'], error]);
});

test('[diego 173] try succeeds although its step fails', () => {
  const steps = tree({ main: serial(tried(a), b) });
  expect([steps.end('a', 1), steps.end('b')]).toEqual([undefined, { isFailed: false }]);
});

test('[diego 168] a timeout adds the errors of steps that failed by themselves', () => {
  const steps = tree({ main: timeout(90_500, parallel(a, b)) });
  expect([steps.end('a', 1), steps.look().dueAt]).toEqual([undefined, 90_500]);
  steps.pass(90_500);
  expect(steps.end('b', 143)?.error).toBe('exceeded 1m30.5s timeout; step 1 (run a): Exited with status 1');
});

test('a step with a recorded outcome does not time out, however late the agent checks', () => {
  expect(tree({ main: timeout(500, a) }).end('a', 0, 60_000)).toEqual({ isFailed: false });
});

test('[diego 174] emitProgress writes each message once and skips empty ones', () => {
  const messages = { startMessage: 'begins', successMessage: 'done', failureMessagePrefix: 'broke' };
  const linesOf = (status: number, given: object) => {
    const steps = tree({ main: { kind: 'emitProgress', action: a, ...given } });
    steps.end('a', status);
    steps.look();
    return steps.lines;
  };
  expect(linesOf(0, messages)).toEqual(['stdout begins', 'stdout done']);
  expect(linesOf(2, messages)).toEqual(['stdout begins', 'stderr broke: step (run a): Exited with status 2']);
  expect([linesOf(0, { startMessage: '' }), linesOf(2, {})]).toEqual([[], []]);
});

test('is ready once setup has finished and the last steps of main have started', () => {
  const steps = tree({ setup: run('s'), main: parallel(a, serial(b, c)) });
  const readiness = ['s', 'b'].map((path) => [steps.look().isReady, steps.end(path)][0]);
  expect([...readiness, steps.look().isReady]).toEqual([false, false, true]);
  const failed = tree({ setup: run('s'), main: a });
  expect(failed.end('s', 1)?.error).toBe('set-up step (run s): Exited with status 1');
  expect(failed.look()).toMatchObject({ isReady: false, open: [] });
});

test('every tree terminates, starts no step twice and leaves none running', () => {
  const { step } = fc.letrec<{ step: Step }>((tie) => ({
    step: fc.oneof(
      { maxDepth: 4 },
      fc.constant(a),
      fc.record({
        kind: fc.constantFrom('serial' as const, 'parallel' as const, 'codependent' as const),
        actions: fc.array(tie('step'), { minLength: 1, maxLength: 3 }),
      }),
      fc.tuple(fc.integer({ min: 1, max: 30 }), tie('step')).map((given) => timeout(...given)),
      tie('step').map(tried),
    ),
  }));
  fc.assert(
    fc.property(step, fc.infiniteStream(fc.nat(20)), (main, dice) => {
      const roll = (): number => dice.next().value;
      const [ended, running] = [new Set<number>(), new Set<number>()];
      let next = nextSteps({ main }, {}, 0, 5);
      for (let now = 0; next.outcome === undefined; now += roll()) {
        const numbers = next.open.map(({ number }) => number);
        expect(numbers.filter((one, at) => ended.has(one) || numbers.indexOf(one) !== at)).toEqual([]);
        for (const number of numbers) running.add(number);
        const open = next.open[roll() % next.open.length];
        if (open === undefined) throw new Error('it waits for nothing');
        ended.add(open.number);
        next = nextSteps({ main }, stepEnded(next.progress, open, { isFailed: roll() < 5 }), now, 5);
      }
      expect([next.open, ended]).toEqual([[], running]);
      expect(ended.size).toBeLessThanOrEqual(leavesOf(main).length);
    }),
  );
});

test('timeout reports the step it cancelled, and codependent the step that exited', () => {
  const late = tree({ main: timeout(500, serial(a, b, c)) });
  late.end('a', 0, 100);
  late.pass(400);
  expect(late.end('b', 143)?.step).toBe('step 2 (run b)');
  const ended = tree({ main: codependent(tried(a), serial(b, c)) });
  for (const path of ['b', 'c']) ended.end(path);
  expect(ended.end('a', 143)?.step).toBe('step 3 (run c)');
});
