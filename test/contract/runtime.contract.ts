/**
 * The contract for fake and real runtimes: container lifecycle, labels, ports, events and errors. Limits, streams and
 * files need a real engine and are tested separately.
 */
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { ContainerIdentity, ContainerSpec, Runtime, RuntimeEvent } from '../../src/agent/runtime.ts';
import { fullImageName } from '../../src/model/image-name.ts';
import { buildContainerSpec } from '../kit/cells/container-spec.ts';
import { eventually } from '../kit/wait.ts';

export interface RuntimeFixture {
  readonly runtime: Runtime;
  /** Unique to each test. */
  readonly clusterId: string;
  /** An image that is available locally. */
  readonly image: string;
  /** An image that does not exist in its registry. */
  readonly unknownImage: string;
  /** Container arguments for each test behaviour. */
  readonly programs: {
    /** Runs until SIGTERM, then exits with 0. */
    readonly obedient: readonly string[];
    /** Runs and ignores SIGTERM. */
    readonly stubborn: readonly string[];
    /** Exits at once with this status. */
    exits(status: number): readonly string[];
  };
  freePort(): Promise<number>;
  close(): Promise<void>;
}

const cellId = 'cell-1';

export function runtimeContract(name: string, open: () => Promise<RuntimeFixture>): void {
  describe(`runtime contract: ${name}`, () => {
    let fixture: RuntimeFixture;
    let runtime: Runtime;
    let stop: AbortController;
    let signal: AbortSignal;
    let guids = 0;

    beforeEach(async () => {
      fixture = await open();
      runtime = fixture.runtime;
      stop = new AbortController();
      signal = stop.signal;
    });
    afterEach(async () => {
      stop.abort(new Error('the test has ended'));
      await fixture.close();
    });

    const owner = () => ({ clusterId: fixture.clusterId, cellId, signal });
    const identity = (changes: Partial<ContainerIdentity> = {}): ContainerIdentity => ({
      clusterId: fixture.clusterId,
      cellId,
      kind: 'lrp',
      guid: 'web',
      index: 0,
      instanceGuid: `${fixture.clusterId}-${++guids}`,
      ...changes,
    });
    const spec = (args: readonly string[], changes: Partial<ContainerSpec> = {}): ContainerSpec =>
      buildContainerSpec({ identity: identity(), image: fixture.image, args, ...changes });
    async function running(args: readonly string[], changes: Partial<ContainerSpec> = {}): Promise<string> {
      const id = await runtime.create(spec(args, changes), { signal });
      await runtime.start(id, { signal });
      return id;
    }
    const inspect = (id: string) => runtime.inspect(id, { signal });
    const exited = (id: string) =>
      eventually(async () => {
        const container = await inspect(id);
        expect(container?.state).toBe('exited');
        return container;
      });

    test('reports a paused container, and unpause is idempotent', async () => {
      const volumes = [{ volumeId: 'v-1', setId: 's-1', epoch: 2, isReadOnly: true }];
      const id = await running(fixture.programs.obedient, { identity: identity({ volumes }) });
      await runtime.pause(id, { signal });
      expect(await inspect(id)).toMatchObject({ state: 'running', isPaused: true, identity: { volumes } });
      for (const one of [id, id, 'f'.repeat(64)]) await runtime.unpause(one, { signal });
      expect((await inspect(id))?.isPaused ?? false).toBe(false);
    });

    test('[diego 207] a created container is listed with its identity and does not run', async () => {
      const who = identity({ kind: 'task', guid: 'job_1', index: 7 });
      const id = await runtime.create(spec(fixture.programs.obedient, { identity: who }), { signal });
      const [container, ...others] = await runtime.list(owner());
      expect(others).toEqual([]);
      expect(container).toMatchObject({ id, identity: who, state: 'created', pid: 0, exitCode: undefined });
      expect(container?.startedAt).toBeUndefined();
    });

    test('[diego 207] a started container runs; starting it again does nothing', async () => {
      const id = await running(fixture.programs.obedient);
      const first = await inspect(id);
      expect(first).toMatchObject({ state: 'running', exitCode: undefined, finishedAt: undefined });
      expect(first?.pid).toBeGreaterThan(0);
      expect(first?.startedAt).toBeGreaterThan(0);
      await runtime.start(id, { signal });
      expect(await inspect(id)).toEqual(first);
    });

    test.each([0, 3])('records exit status %i', async (status) => {
      const id = await running(fixture.programs.exits(status));
      const container = await exited(id);
      expect(container).toMatchObject({ exitCode: status, oomKilled: false, pid: 0 });
      expect(container?.finishedAt).toBeGreaterThanOrEqual(container?.startedAt ?? Number.POSITIVE_INFINITY);
    });

    test('[diego 145, 213] stop lets a process exit gracefully', async () => {
      const id = await running(fixture.programs.obedient);
      await runtime.stop(id, { graceMs: 10_000, signal });
      expect(await inspect(id)).toMatchObject({ state: 'exited', exitCode: 0 });
    });

    test('[diego 145] stop kills a process that ignores SIGTERM', async () => {
      const id = await running(fixture.programs.stubborn);
      await runtime.stop(id, { graceMs: 1_000, signal });
      expect(await inspect(id)).toMatchObject({ state: 'exited', exitCode: 137 });
    });

    test('kill signals the main process, and is a no-op for an exited or removed container', async () => {
      const id = await running(fixture.programs.stubborn);
      await runtime.kill(id, 'SIGWINCH', { signal });
      expect(await inspect(id)).toMatchObject({ state: 'running' });
      await runtime.kill(id, 'SIGKILL', { signal });
      await exited(id);
      await runtime.kill(id, 'SIGHUP', { signal });
      await runtime.remove(id, { signal });
      await runtime.kill(id, 'SIGHUP', { signal });
    });

    test('[diego 218] stop is a no-op for an exited or removed container', async () => {
      const id = await running(fixture.programs.exits(3));
      await exited(id);
      await runtime.stop(id, { graceMs: 1_000, signal });
      expect(await inspect(id)).toMatchObject({ exitCode: 3 });
      await runtime.remove(id, { signal });
      await runtime.stop(id, { graceMs: 1_000, signal });
    });

    test('[diego 213, 218] remove deletes a running container and is idempotent', async () => {
      const id = await running(fixture.programs.stubborn);
      await Promise.all([runtime.remove(id, { signal }), runtime.remove(id, { signal })]);
      expect(await inspect(id)).toBeUndefined();
      expect(await runtime.list(owner())).toEqual([]);
      await runtime.remove(id, { signal });
    });

    test('rejects a second container for the same instance', async () => {
      const who = identity();
      const wanted = spec(fixture.programs.obedient, { identity: who });
      await runtime.create(wanted, { signal });
      await expect(runtime.create(wanted, { signal })).rejects.toMatchObject({ code: 'ResourceExists' });
      await runtime.create(spec(fixture.programs.obedient), { signal });
      expect(await runtime.list(owner())).toHaveLength(2);
      const only = ({ instanceGuid }: typeof who) => instanceGuid === who.instanceGuid;
      expect(await runtime.list({ ...owner(), only })).toMatchObject([{ identity: who }]);
    });

    test("another cell's and another cluster's containers are not listed", async () => {
      await runtime.create(spec([], { identity: identity({ cellId: 'cell-2' }) }), { signal });
      expect(await runtime.list(owner())).toEqual([]);
      expect(
        await runtime.list({ ...owner(), clusterId: `${fixture.clusterId}-other`, cellId: 'cell-2' }),
      ).toEqual([]);
      expect(await runtime.list({ ...owner(), cellId: 'cell-2' })).toHaveLength(1);
    });

    test('reports a host port, rejects it while in use and frees it on removal', async () => {
      const ports = [{ containerPort: 8080, hostPort: await fixture.freePort() }];
      const first = await running(fixture.programs.obedient, { ports });
      expect(await inspect(first)).toMatchObject({ ports });
      const second = await runtime.create(spec(fixture.programs.obedient, { ports }), { signal });
      await expect(runtime.start(second, { signal })).rejects.toMatchObject({ code: 'ResourceConflict' });
      await runtime.remove(first, { signal });
      await runtime.start(second, { signal });
      expect(await inspect(second)).toMatchObject({ state: 'running', ports });
    });

    test("streams this cell's lifecycle events in order until the signal aborts", async () => {
      const seen: RuntimeEvent[] = [];
      const following = runtime.events(owner(), (event) => seen.push(event));
      const other = await running(fixture.programs.exits(0), { identity: identity({ cellId: 'cell-2' }) });
      await exited(other);
      const who = identity();
      const id = await running(fixture.programs.exits(1), { identity: who });
      await exited(id);
      await runtime.remove(id, { signal });
      await eventually(() => expect(seen.map(({ kind }) => kind)).toEqual(['started', 'died', 'gone']));
      expect(seen.every((event) => event.id === id)).toBe(true);
      expect(seen[0]?.identity).toEqual(who);
      stop.abort(new Error('enough'));
      await following;
    });

    test('finds a local image and rejects an unknown one', async () => {
      await runtime.ensureImage(fixture.image, { signal });
      const unknown = runtime.ensureImage(fixture.unknownImage, { signal });
      await expect(unknown).rejects.toMatchObject({
        code: 'ResourceNotFound',
        message: expect.stringContaining(fixture.unknownImage),
      });
    });

    test('describes a local image and keeps it while a container uses it', async () => {
      await runtime.ensureImage(fixture.image, { signal });
      const held = await runtime.heldImage(fixture.image, { signal });
      expect(held).toMatchObject({ platform: { os: 'linux', arch: process.arch }, volumes: [] });
      const id = held?.id ?? '';
      await running(fixture.programs.obedient);
      const listed = (await runtime.images({ signal })).find((image) => image.id === id);
      expect(listed?.isUsed).toBe(true);
      expect(listed?.names.map(fullImageName)).toContain(fullImageName(fixture.image));
      expect(await runtime.removeImage(id, { signal })).toBe(false);
    });

    test('finds an unknown image neither locally nor in the registry', async () => {
      expect(await runtime.heldImage(fixture.unknownImage, { signal })).toBeUndefined();
      const cannotAsk = /^podman [45]\./.test((await runtime.info({ signal })).name);
      await expect(runtime.registryImage(fixture.unknownImage, { signal })).rejects.toMatchObject({
        code: cannotAsk ? 'Unavailable' : 'ResourceNotFound',
        message: expect.stringContaining(fixture.unknownImage),
      });
    });

    test('rejects creating a container from a missing image', async () => {
      const created = runtime.create(spec([], { image: fixture.unknownImage }), { signal });
      await expect(created).rejects.toMatchObject({ code: 'ResourceNotFound' });
      expect(await runtime.list(owner())).toEqual([]);
    });

    test('[diego 212] start, exec and readFile fail for a removed container', async () => {
      const id = await runtime.create(spec(fixture.programs.obedient), { signal });
      await runtime.remove(id, { signal });
      const gone = { code: 'ResourceNotFound' };
      await expect(runtime.start(id, { signal })).rejects.toMatchObject(gone);
      const exec = runtime.exec(id, { args: ['true'], tty: false, stdin: false, signal });
      await expect(exec).rejects.toMatchObject(gone);
      await expect(runtime.readFile(id, '/x', { maxBytes: 1, signal })).rejects.toMatchObject(gone);
    });

    test('exec and attach fail for an exited container', async () => {
      const id = await running(fixture.programs.exits(0));
      await exited(id);
      const refused = { code: 'NotRunning' };
      const exec = runtime.exec(id, { args: ['true'], tty: false, stdin: false, signal });
      await expect(exec).rejects.toMatchObject(refused);
      await expect(runtime.attach(id, { stdin: false, signal })).rejects.toMatchObject(refused);
    });

    test('calls reject with the reason of an aborted signal', async () => {
      const reason = new Error('enough');
      const aborted = AbortSignal.abort(reason);
      await expect(runtime.list({ ...owner(), signal: aborted })).rejects.toBe(reason);
      await expect(runtime.create(spec([]), { signal: aborted })).rejects.toBe(reason);
      await expect(runtime.ensureImage(fixture.image, { signal: aborted })).rejects.toBe(reason);
      expect(await runtime.list(owner())).toEqual([]);
    });

    test("reports the engine's name, memory and disk size", async () => {
      const info = await runtime.info({ signal });
      expect(info.name).toMatch(/^\w+ [\w.-]+$/);
      expect(info.memoryMb).toBeGreaterThan(0);
      expect(info.diskMb).toBeGreaterThan(0);
    });
  });
}
