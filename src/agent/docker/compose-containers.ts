/** Watches and freezes the containers that Docker Compose starts. */

import { addAbortSignal } from 'node:stream';
import type { Foreign } from '../foreign.ts';
import type { Engine } from './engine.ts';

export const composeCalls = (engine: Engine): Pick<Foreign, 'freeze' | 'watchCompose'> => ({
  freeze: (id, signal) =>
    engine.call({ what: `freeze container ${id.slice(0, 12)}`, signal }, async (docker, abortSignal) => {
      const container = docker.getContainer(id);
      // `docker stop` resumes a paused container, but a stopped process still cannot handle the stop signal.
      await container.kill({ signal: 'SIGSTOP', abortSignal });
      await container.pause({ abortSignal });
      await container.update({ RestartPolicy: { Name: 'no' }, abortSignal });
    }),

  async watchCompose(onChange, signal) {
    const filters = JSON.stringify({
      type: ['container'],
      event: ['start', 'unpause', 'die', 'died'],
      label: ['com.docker.compose.project'],
    });
    const since = (engine.clock.now() / 1_000).toFixed(3);
    const stream = await engine.openStream({ what: 'watch Compose containers', signal }, '/events', {
      since,
      filters,
    });
    for await (const _event of addAbortSignal(signal, stream)) onChange();
  },
});
