/** The files of a real container, through the Docker adapter. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { dockerRuntime } from '../../src/agent/docker/docker-runtime.ts';
import { silentLog } from '../../src/base/log.ts';
import { systemClock } from '../../src/base/node/system-clock.ts';
import { type Containers, dockerContainers } from '../kit/cells/docker.ts';

const { signal } = new AbortController();
const runtime = dockerRuntime({ clock: systemClock, log: silentLog });
let containers: Containers;

beforeAll(async () => {
  containers = await dockerContainers(runtime);
});
afterAll(() => containers.removeAll());

const sh = (script: string): string[] => ['sh', '-c', script];

describe('files', () => {
  const read = (id: string, path: string, maxBytes = 100) => runtime.readFile(id, path, { maxBytes, signal });
  const text = async (id: string, path: string) => Buffer.from(await read(id, path)).toString();
  let id: string;

  beforeAll(async () => {
    id = await containers.run(
      sh(`cd /tmp; printf 'the result' > result; head -c 100 /dev/zero > full; head -c 101 /dev/zero > over
        : > empty; chmod 400 result; ln -s result short; ln -s ../tmp/short longer; ln -s loop loop; mkdir folder`),
    );
    await containers.exited(id);
  });

  test('[diego 11, 14, 215] are read in full from an exited container', async () => {
    expect(await text(id, '/tmp/result')).toBe('the result');
    expect(await text(id, '/tmp/empty')).toBe('');
    expect(await read(id, '/tmp/full')).toHaveLength(100);
  });

  test('are resolved through symlinks', async () => {
    expect(await text(id, '/tmp/longer')).toBe('the result');
    await expect(read(id, '/tmp/loop')).rejects.toMatchObject({ code: 'InvalidRequest' });
  });

  test('[diego 15] are rejected if they exceed the size limit', async () => {
    await expect(read(id, '/tmp/over')).rejects.toMatchObject({
      code: 'TooLarge',
      message: expect.stringContaining('101'),
    });
  });

  test('[diego 215] are rejected if they are missing or are directories', async () => {
    await expect(read(id, '/tmp/nothing')).rejects.toMatchObject({ code: 'ResourceNotFound' });
    await expect(read(id, '/tmp/folder')).rejects.toMatchObject({ code: 'InvalidRequest' });
  });
});
