/** Runs the runtime contract against the Docker adapter and a real engine. */

import { dockerRuntime } from '../../src/agent/docker/docker-runtime.ts';
import { silentLog } from '../../src/base/log.ts';
import { systemClock } from '../../src/base/node/system-clock.ts';
import {
  ensureTestImage,
  freePort,
  removeContainersOf,
  testImage,
  uniqueClusterId,
} from '../kit/cells/docker.ts';
import { startRegistry } from '../kit/images/registry.ts';
import { runtimeContract } from './runtime.contract.ts';

runtimeContract('docker', async () => {
  await ensureTestImage();
  const registry = await startRegistry();
  const clusterId = uniqueClusterId();
  return {
    runtime: dockerRuntime({ clock: systemClock, log: silentLog }),
    clusterId,
    image: testImage,
    unknownImage: `${registry.host}/team/nothing:9`,
    programs: {
      obedient: ['sh', '-c', 'trap "exit 0" TERM; sleep 3600 & wait $!'],
      // The kernel only delivers signals to PID 1 if it has a handler for them.
      stubborn: ['sleep', '3600'],
      exits: (status) => ['sh', '-c', `exit ${status}`],
    },
    freePort,
    close: async () => {
      await removeContainersOf(clusterId);
      await registry.close();
    },
  };
});
