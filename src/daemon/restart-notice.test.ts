/** After a restart notice, the agent exits only once its lease is extended. Otherwise it exits immediately. */
import { afterEach, expect, it } from 'vitest';
import { type RestartNotice, restartNotice } from './restart-notice.ts';

let notice: RestartNotice | undefined;
afterEach(() => notice?.close());

/** A fake cell whose lease extension is confirmed on demand, with a record of the steps taken. */
function world(jobs = '') {
  const steps: string[] = [];
  const known = Promise.withResolvers<void>();
  notice = restartNotice(async () => jobs);
  notice.concerns({
    async stayFor(ttlMs) {
      steps.push(`stay ${ttlMs}`);
      await known.promise;
      steps.push('known');
    },
  });
  const ended = (): Promise<number> | undefined => notice?.mayEnd().then(() => steps.push('ended'));
  return { steps, known, ended };
}

it('exits once the servers have extended the lease', async () => {
  const { steps, known, ended } = world();
  process.emit('SIGURG', 'SIGURG');
  const ending = ended();
  await new Promise(setImmediate);
  await new Promise(setImmediate);
  expect(steps).toEqual(['stay 90000']);
  known.resolve();
  await ending;
  expect(steps).toEqual(['stay 90000', 'known', 'ended']);
});

it('honours a notice that arrives just after the stop signal', async () => {
  const { steps, known, ended } = world();
  const ending = ended();
  process.emit('SIGURG', 'SIGURG');
  known.resolve();
  await ending;
  expect(steps).toEqual(['stay 90000', 'known', 'ended']);
});

it('exits immediately without a restart notice', async () => {
  const { steps, ended } = world();
  await ended();
  expect(steps).toEqual(['ended']);
});

it.each([
  ['restart', ['stay 90000', 'known', 'ended']],
  ['stop', ['ended']],
])('systemctl %s results in %j', async (verb, expected) => {
  const { steps, known, ended } = world(`412 skep.service ${verb} running`);
  known.resolve();
  await ended();
  expect(steps).toEqual(expected);
});

it('exits without a cell, and removes its signal handler on close', async () => {
  notice = restartNotice();
  process.emit('SIGURG', 'SIGURG');
  await notice.mayEnd();
  notice.close();
  expect(process.listenerCount('SIGURG')).toBe(0);
});
