import { expect, test } from 'vitest';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { PauseGate } from './pause-gate.ts';

const { signal } = new AbortController();

/** @param command returns the state of the container's only exec, or undefined if it is gone */
function gateWith(command: (ms: number) => object | undefined) {
  const clock = virtualClock();
  const start = clock.monotonic();
  const passed = () => clock.monotonic() - start;
  const getJson = async <T>(_call: unknown, path: string): Promise<T> => {
    const answer = path.startsWith('/containers/') ? { ExecIDs: ['e1'] } : command(passed());
    if (answer === undefined) throw new SkepError('ResourceNotFound', 'no such exec');
    return answer as T;
  };
  const done: string[] = [];
  const takes = (what: string, ms: number) => async () => {
    done.push(`${what} ${passed()}`);
    await clock.sleep(ms, signal);
  };
  return { clock, gate: new PauseGate({ clock, getJson }), done, takes };
}

test.each<[string, (ms: number) => object | undefined, string]>([
  ['is running', () => ({ Running: true, Pid: 7, ExitCode: null }), 'pause 0'],
  ['no longer exists', () => undefined, 'pause 0'],
  ['could not start', () => ({ Running: false, Pid: 0, ExitCode: 126 }), 'pause 0'],
  ['starts late', (ms) => ({ Running: true, Pid: ms < 2_000 ? 0 : 7, ExitCode: null }), 'pause 2000'],
  ['is never started', () => ({ Running: false, Pid: 0, ExitCode: null }), 'pause 500'],
  ['hangs while starting', () => ({ Running: true, Pid: 0, ExitCode: null }), 'Busy'],
])('handles a pause while a command %s', async (_what, command, expected) => {
  const { clock, gate, done, takes } = gateWith(command);
  void gate.pause('c', signal, takes('pause', 0)).catch((error: SkepError) => done.push(error.code));
  await clock.advance(20_000);
  expect(done).toEqual([expected]);
});

test('a pause waits for earlier execs to start and delays later execs in the same container', async () => {
  const { clock, gate, done, takes } = gateWith(() => undefined);
  void gate.exec('c', takes('first', 100));
  void gate.exec('c', () => Promise.reject(new Error('refused'))).catch(() => done.push('refused'));
  void gate.pause('c', signal, takes('pause', 50));
  void gate.exec('c', takes('later', 0));
  void gate.exec('d', takes('other', 0));
  await clock.advance(1_000);
  expect(done).toEqual(['first 0', 'other 0', 'refused', 'pause 100', 'later 150']);
});
