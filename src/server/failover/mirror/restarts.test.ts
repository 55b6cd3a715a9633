import { expect, test } from 'vitest';
import { MirrorWorld } from '../../../../test/kit/mirror/mirror-world.ts';

test('a mirrored database restarts without a backoff each time a process is killed', async () => {
  const { app, home } = await MirrorWorld.paired();

  for (let crashes = 0; crashes < 5; crashes++) {
    await app.pass(15_000);
    expect(app.instance('db')?.state).toBe('RUNNING');

    const crash = { ...app.instance('db'), reason: 'exited', crashCause: { code: 'exited', status: 1 } };
    expect(await app.server.ask('crashed', crash, app.server.contextOf(home))).toBe('');
  }
});
