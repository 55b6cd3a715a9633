/** In-process tests of `skep exec`, `attach` and `logs` with simulated cells. */
import { describe, expect, test } from 'vitest';
import { buildActual, buildDesired, buildTask } from '../../test/kit/builders.ts';
import { cliFixture, runningPut } from '../../test/kit/cli/cli-fixture.ts';
import { eventually } from '../../test/kit/wait.ts';
import { channels, packFrame } from '../api/cells/stream-frames.ts';
import type { Socket } from '../base/socket.ts';
import type { ProcessGuid } from '../model/ids.ts';
import { encode } from '../store/core/codec.ts';
import { actualKey } from '../store/core/keys.ts';

const fixture = cliFixture();
const { start, skep, seedLrp } = fixture;

describe('streams', () => {
  const control = (payload: object): Uint8Array => packFrame('control', Buffer.from(JSON.stringify(payload)));
  const text = (channel: 'stdout' | 'stderr', data: string): Uint8Array =>
    packFrame(channel, Buffer.from(data));
  const logLine = (at: number, line: string): Uint8Array =>
    text('stdout', JSON.stringify({ at, text: line }));

  async function opened(count: number): Promise<Socket[]> {
    await eventually(() => expect(fixture.api.opened.length).toBeGreaterThanOrEqual(count));
    return fixture.api.opened.map(({ cell }) => cell);
  }

  /** Every frame that the cell is sent. */
  function received(cell: Socket): { channel: number | undefined; text: string }[] {
    const frames: { channel: number | undefined; text: string }[] = [];
    void (async () => {
      for await (const data of cell.messages) {
        const bytes = data as Uint8Array;
        frames.push({ channel: bytes[0], text: Buffer.from(bytes.subarray(1)).toString('utf8') });
      }
    })();
    return frames;
  }

  test('exec passes input, output and the exit status', async () => {
    await seedLrp('web', 1);
    const run = start(['exec', '-i', 'web', '--', 'cat', '-n']);
    const [cell] = await opened(1);
    expect(fixture.api.opened[0]?.request).toMatchObject({
      kind: 'exec',
      args: ['cat', '-n'],
      tty: false,
      stdin: true,
    });
    const frames = received(cell!);
    await cell!.send(control({ kind: 'opened' }));
    run.stdin.type('hello\n');
    run.stdin.type(undefined);
    await eventually(() => expect(frames.map((f) => f.channel)).toEqual([channels.stdin, channels.control]));
    expect(frames.map((f) => f.text)).toEqual(['hello\n', '{"kind":"endInput"}']);
    await cell!.send(text('stdout', 'out'));
    await cell!.send(text('stderr', 'err'));
    await cell!.send(control({ kind: 'exit', code: 42 }));
    expect(await run.code).toBe(42);
    expect([run.out.text, run.err.text]).toEqual(['out', 'err']);
  });

  test('logs reports a stream that closes without a reason', async () => {
    await seedLrp('web', 1);
    const run = start(['logs', 'web']);
    const [cell] = await opened(1);
    cell!.close(1011, '');
    expect(await run.code).not.toBe(0);
    expect(run.err.text).toMatch(/lost the log stream.*closed unexpectedly.*\n.*skep status/);
  });

  test.each([
    [Date.UTC(2020, 0, 3), true],
    [Date.UTC(2020, 0, 1), false],
    [undefined, false],
  ])('logs --since notes only a container that started later: %s', async (startedAt, isSaid) => {
    await seedLrp('web', 1);
    const run = start(['logs', 'web', '--since', '2020-01-02T00:00Z']);
    const [cell] = await opened(1);
    await cell!.send(control({ kind: 'opened', startedAt }));
    await cell!.send(control({ kind: 'exit' }));
    expect(await run.code).toBe(0);
    expect(/web\/0: logs begin at 2020-01-0.*Earlier containers/.test(run.err.text)).toBe(isSaid);
  });

  test('console prefers an LRP, falls back to a task and accepts task:NAME', async () => {
    const task = buildTask({ guid: 'night', state: 'RUNNING', cellId: 'c-1', attempt: 'try-1' as never });
    const both = buildTask({ guid: 'web', state: 'RUNNING', cellId: 'c-1', attempt: 'try-2' as never });
    const web = buildActual({
      guid: 'web',
      index: 0,
      state: 'RUNNING',
      cellId: 'c-1',
      instanceGuid: 'web-0',
    });
    await fixture.seed({
      desired: [buildDesired({ guid: 'web', instances: 1 })],
      actual: [web],
      tasks: [task, both],
    });
    const runs = ['web', 'night', 'task:web'].map((name) => start(['console', name], { terminal: true }));
    const cells = await opened(3);
    const containers = fixture.api.opened.map(({ request }) =>
      'instanceGuid' in request ? request.instanceGuid : '',
    );
    expect(new Set(containers)).toEqual(new Set(['try-1', 'try-2', 'web-0']));
    for (const cell of cells) {
      await cell.send(control({ kind: 'opened' }));
      await cell.send(control({ kind: 'exit', code: 0 }));
    }
    for (const run of runs) expect(await run.code).toBe(0);
    const { code, err } = await skep(['console', 'nigth'], { terminal: true });
    expect(code).not.toBe(0);
    expect(err).toContain('and no task has that name');
  });

  test('exec -it forwards the terminal size and resizes, and restores the terminal on exit', async () => {
    await seedLrp('web', 1);
    const run = start(['exec', 'web'], { terminal: true });
    const [cell] = await opened(1);
    expect(fixture.api.opened[0]?.request).toMatchObject({
      args: ['sh'],
      tty: true,
      stdin: true,
      size: { columns: 120, rows: 40 },
    });
    const frames = received(cell!);
    await eventually(() => expect(run.stdin.rawModes).toEqual([true]));
    run.signal('SIGWINCH');
    await eventually(() =>
      expect(frames.at(-1)?.text).toBe('{"kind":"resize","size":{"columns":120,"rows":40}}'),
    );
    cell!.close(1011, 'gone');
    expect(await run.code).toBe(255);
    expect(run.err.text).toMatch(/the connection to web\/0 was lost/);
    expect([run.stdin.rawModes[0], run.stdin.rawModes.at(-1)]).toEqual([true, false]);
  });

  test('exec without a terminal forwards Ctrl-C', async () => {
    await seedLrp('web', 1);
    const run = start(['exec', 'web', '--', 'sleep', '9']);
    const [cell] = await opened(1);
    const frames = received(cell!);
    await cell!.send(text('stdout', 'x'));
    await eventually(() => expect(run.out.text).toBe('x'));
    run.signal('SIGINT');
    await eventually(() => expect(frames.at(-1)?.text).toBe('{"kind":"signal","name":"SIGINT"}'));
    await cell!.send(control({ kind: 'exit', code: 130 }));
    expect(await run.code).toBe(130);
  });

  test('exec gives up after three ignored Ctrl-Cs', async () => {
    await seedLrp('web', 1);
    const run = start(['exec', 'web', '--', 'sleep', '9']);
    const [cell] = await opened(1);
    await cell!.send(text('stdout', 'x'));
    await eventually(() => expect(run.out.text).toBe('x'));
    for (let i = 0; i < 3; i++) run.signal('SIGINT');
    expect(await run.code).toBe(130);
  });

  test('logs marks a split line in both text and JSON output', async () => {
    await seedLrp('web', 1);
    for (const [flags, line] of [
      [['--no-prefix'], 'one …'],
      [['-o', 'jsonl'], expect.stringContaining('"text":"one","goesOn":true}')],
    ] as const) {
      const before = fixture.api.opened.length;
      const run = start(['logs', 'web', ...flags]);
      const cell = (await opened(before + 1)).at(-1);
      await cell!.send(text('stdout', JSON.stringify({ at: 1, text: 'one', goesOn: true })));
      await cell!.send(logLine(1, 'end'));
      await cell!.send(control({ kind: 'exit' }));
      await run.code;
      expect(run.out.text.split('\n')[0]).toEqual(line);
    }
  });

  test('exec passes arguments too long for a URL, followed by stdin', async () => {
    await seedLrp('web', 1);
    const script = 'echo "ö"\n'.repeat(12_000);
    const run = start(['exec', '-i', 'web', '--', 'sh', '-c', script]);
    const [cell] = await opened(1);
    expect(fixture.api.opened[0]?.request).toMatchObject({ kind: 'exec', args: ['sh', '-c', script] });
    const frames = received(cell!);
    run.stdin.type('typed');
    await eventually(() => expect(frames[0]?.text).toBe('typed'));
    await cell!.send(control({ kind: 'exit', code: 4 }));
    expect(await run.code).toBe(4);
  });

  test('exec rejects an argument over the Linux size limit', async () => {
    await seedLrp('web', 1);
    const { code, err } = await skep(['exec', 'web', '--', 'sh', '-c', 'x'.repeat(131_072)]);
    expect([code, err]).toEqual([2, expect.stringMatching(/131072 bytes.*131071[\s\S]*exec -i/)]);
  });

  test('exec into a crashed instance fails with its state and reason', async () => {
    const crashed = buildActual({ state: 'CRASHED', crashCount: 3, crashReason: 'Exited with status 17' });
    await seedLrp('web', 0);
    await fixture.api.seed({
      puts: [{ key: actualKey('web' as ProcessGuid, 0), value: encode('actual', crashed) }],
    });
    const { code, err } = await skep(['exec', 'web/0', '--', 'true']);
    expect(code).toBe(4);
    expect(err).toMatch(/is not running: it crashed[\s\S]*17/);
  });

  test('attach shows output and detaches on Ctrl-]', async () => {
    await seedLrp('web', 1);
    const run = start(['attach', '-i', 'web/0']);
    const [cell] = await opened(1);
    await cell!.send(text('stdout', 'tick\n'));
    await eventually(() => expect(run.out.text).toBe('tick\n'));
    run.stdin.type('\u001d\n');
    expect(await run.code).toBe(0);
  });

  test('logs merges lines chronologically, with prefixes and escaping', async () => {
    await seedLrp('web', 2);
    const run = start(['logs', 'web', '-n', '5']);
    const [a, b] = await opened(2);
    expect(fixture.api.opened[0]?.request).toMatchObject({ kind: 'logs', tail: 5, follow: false });
    await a!.send(logLine(1, 'one'));
    await a!.send(logLine(3, 'three \u001b[2J'));
    await b!.send(logLine(2, 'two'));
    for (const cell of [a!, b!]) {
      await cell.send(control({ kind: 'exit' }));
      cell.close(1000);
    }
    expect(await run.code).toBe(0);
    const names = fixture.api.opened.map(({ request }) =>
      request.kind === 'logs' ? request.instanceGuid : '',
    );
    const [first, second] = names[0]?.includes('web-0') ? ['web/0', 'web/1'] : ['web/1', 'web/0'];
    expect(run.out.text).toBe(`${first} c-1 | one\n${second} c-1 | two\n${first} c-1 | three ^[[2J\n`);
  });

  test('logs explains why an instance that never ran has no logs', async () => {
    const reason = 'failed to create container: cannot pull image a/b:1: no such host';
    const crashed = { state: 'CRASHED', crashCount: 3, crashReason: reason } as const;
    await fixture.seed({
      desired: [buildDesired({ guid: 'web', instances: 1 }), buildDesired({ guid: 'big', instances: 1 })],
      actual: [buildActual({ guid: 'web', index: 0, ...crashed }), buildActual({ guid: 'big', index: 0 })],
    });
    const waits = await skep(['logs', 'big']);
    expect(waits).toMatchObject({
      code: 0,
      err: 'No logs are available because no instance has a container. For details: skep why big\n',
    });
    const { code, err } = await skep(['logs', 'web']);
    expect(code).toBe(4);
    expect(err).toBe(
      `skep: web/0: no logs, because the container failed to start: ${reason}\n  hint: skep why web/0\n`,
    );
  });

  test('logs -f picks up new instances and reports when old ones exit', async () => {
    await seedLrp('web', 1);
    const run = start(['logs', '-f', 'web', '--no-prefix']);
    const [cell] = await opened(1);
    await cell!.send(control({ kind: 'opened' }));
    await cell!.send(logLine(1, 'before'));
    await eventually(() => expect(run.out.text).toBe('before\n'));
    await fixture.api.seed({
      puts: [
        runningPut('web', 0, { instanceGuid: 'next', crashReason: 'Exited with status 137 (out of memory)' }),
      ],
    });
    // The record and the end of the log arrive separately. The new instance's note shows that the record has arrived.
    await eventually(() => expect(run.err.text).toMatch(/-- new instance: web\/0 on c-1 --/));
    await cell!.send(control({ kind: 'exit', code: 137 }));
    await eventually(() => expect(run.err.text).toMatch(/-- web\/0 exit 137 \(out of memory\) on c-1 --/));
    const [, next] = await opened(2);
    await next!.send(control({ kind: 'opened' }));
    await next!.send(logLine(2, 'after'));
    await eventually(() => expect(run.out.text).toBe('before\nafter\n'));
    run.signal('SIGINT');
    expect(await run.code).toBe(130);
  });

  test('logs -f resumes after a lost connection without duplicates', async () => {
    await seedLrp('web', 1);
    const run = start(['logs', '-f', 'web', '-o', 'jsonl']);
    const [cell] = await opened(1);
    await cell!.send(logLine(1_000, 'a'));
    await cell!.send(logLine(2_000, 'b'));
    await eventually(() => expect(run.out.text.split('\n')).toHaveLength(3));
    cell!.close(1011, 'lost');
    const [, again] = await opened(2);
    expect(fixture.api.opened[1]?.request).toMatchObject({ since: 2_000 });
    await again!.send(logLine(2_000, 'b'));
    await again!.send(logLine(2_000, 'c'));
    await eventually(() => expect(run.out.text.split('\n')).toHaveLength(4));
    expect(
      run.out.text
        .split('\n')
        .slice(0, 3)
        .map((line) => JSON.parse(line).text),
    ).toEqual(['a', 'b', 'c']);
    run.signal('SIGINT');
    await run.code;
  });
});
