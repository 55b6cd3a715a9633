/** Tests the UI's shell: server failures, slow or closed terminals, and saved settings. */
import { describe, expect, test } from 'vitest';
import { SkepError } from '../../src/base/core/errors.ts';
import { clusterStatus } from '../kit/tui/tui-data.ts';
import { clusterServer, openShell } from '../kit/tui/tui-shell.ts';

const gone = new SkepError('Unavailable', 'connection refused');

test('draws the first page immediately and sets the window title', async () => {
  const { clock, terminal } = openShell();
  await clock.advance(100);
  expect(terminal.screenText()).toMatch(/\[1:LRPs[\s\S]*api /);
  expect(terminal.said).toContain('title skep test');
});

test('draws about one frame per second when idle, and queues none while the terminal is stalled', async () => {
  const { clock, terminal } = openShell();
  await clock.advance(1_000);
  const before = terminal.frames;
  await clock.advance(60_000);
  expect(terminal.frames - before).toBeLessThanOrEqual(95);
  terminal.stall(true);
  await clock.advance(60_000);
  const stalled = terminal.frames;
  terminal.stall(false);
  await clock.advance(40);
  expect(terminal.frames).toBe(stalled + 1);
});

describe('when the server dies', () => {
  test('switches to another server, reports it and reopens the views', async () => {
    const others: ReturnType<typeof clusterServer>[] = [];
    const { clock, terminal, client } = openShell({
      connect(virtual, address) {
        const other = clusterServer(virtual, address);
        other.status = { ...clusterStatus, server: 'host-02' };
        others.push(other);
        return other;
      },
    });
    await clock.advance(3_000);
    client.status = gone;
    client.cut();
    await clock.advance(4_000);
    expect(terminal.screenText()).toContain('switched to host-02 because host-01 is not responding');
    expect(terminal.screenText()).toMatch(/\[1:LRPs/);
    expect(others.reduce((sum, { open }) => sum + open, 0)).toBe(1);
    expect(client.open).toBe(0);
  });

  test('keeps showing stale data if there is no other server, and reconnects automatically', async () => {
    const { clock, terminal, client } = openShell();
    await clock.advance(3_000);
    client.status = gone;
    client.cut();
    // Views on an unresponsive server fail as soon as they are opened.
    const breaking = async (seconds: number): Promise<void> => {
      for (let second = 0; second < seconds; second += 1) {
        await clock.advance(1_000);
        client.cut();
      }
    };
    await breaking(42);
    expect(terminal.screenText()).toMatch(/NO SERVER since \d\d:\d\d/);
    expect(terminal.screenText()).toMatch(/api +3\/3/);
    client.status = clusterStatus;
    await clock.advance(6_000);
    expect(terminal.screenText()).not.toContain('NO SERVER');
  });
});

test('switching context closes the old connections, updates the header and can be reversed', async () => {
  const clients: ReturnType<typeof clusterServer>[] = [];
  const { clock, terminal, client, ended } = openShell({
    contexts: {
      names: ['test', 'staging', 'broken'],
      open(name) {
        if (name === 'broken') throw new SkepError('InvalidConfig', 'context broken cannot be read');
        const first = name === 'test' ? client : clusterServer(clock, `${name}:7400`);
        first.status = { ...clusterStatus, server: `${name}-01` };
        clients.push(first);
        return { first, connect: () => first, context: name };
      },
    },
  });
  await clock.advance(1_000);
  terminal.type(':theme light\r:ctx broken\r');
  await clock.advance(100);
  expect(terminal.screenText()).toContain('context broken cannot be read');
  expect(client.open).toBe(1);
  terminal.type(':cells\r:ctx staging\r');
  await clock.advance(1_000);
  expect(terminal.screenText()).toMatch(/^ staging {2}✗/);
  expect(terminal.screenText()).toMatch(/\[1:LRPs/);
  expect(terminal.said).toContain('title skep staging');
  expect(client.open).toBe(0);
  const before = client.calls.length;
  await clock.advance(10_000);
  expect(client.calls.length).toBe(before);
  terminal.type(':messages\r');
  await clock.advance(100);
  expect(terminal.screenText()).toContain('context broken cannot be read');
  terminal.type(':ctx test\r');
  await clock.advance(1_000);
  expect(terminal.screenText()).toMatch(/^ test {2}✗/);
  expect(clients[0]?.open).toBe(0);
  terminal.type(':q\r');
  await expect(ended).resolves.toBe(0);
  await clock.settle();
  expect(clock.pendingTimers).toBe(0);
});

test.each([129, 143])('exits and cleans up when the terminal ends with status %i', async (exit) => {
  const { clock, terminal, client, ended } = openShell();
  await clock.advance(100);
  terminal.end(exit);
  await expect(ended).resolves.toBe(exit);
  await clock.settle();
  expect(terminal.closed).toBe(true);
  expect(client.open).toBe(0);
  expect(clock.pendingTimers).toBe(0);
});

test('saves changed settings and reports save errors', async () => {
  const kept: string[] = [];
  const { clock, terminal } = openShell({
    remember({ settings }, onProblem) {
      kept.push(settings.theme);
      onProblem('cannot save the settings: no space left');
    },
  });
  await clock.advance(100);
  terminal.type(':theme light\r');
  await clock.advance(100);
  expect(kept).toContain('light');
  expect(terminal.screenText()).toContain('no space left');
});

test("reports errors in the user's config files at startup", async () => {
  const { clock, terminal } = openShell({ problems: ['keys.yaml: describe: no such key'] });
  await clock.advance(100);
  expect(terminal.screenText()).toContain('keys.yaml: describe: no such key');
});

test('lends the terminal to the editor, and shows the edited record before applying it', async () => {
  const { clock, terminal } = openShell({ editText: (text) => Promise.resolve(`${text}annotation: new\n`) });
  await clock.advance(100);
  terminal.type(':edit web\r');
  await clock.advance(200);
  expect(terminal.said).toContain('lend');
  expect(terminal.screenText()).toContain('web');
});

test('a full-screen shell gets raw terminal access until it is detached', async () => {
  const { clock, terminal } = openShell();
  await clock.advance(100);
  terminal.type(':instances\r');
  await clock.advance(200);
  terminal.type('S');
  await clock.advance(200);
  expect(terminal.said).toContain('handOver');
  expect(terminal.wired).toContain('\u001b[31mred');
  terminal.type('\u001dd');
  await clock.advance(200);
  expect(terminal.screenText()).toMatch(/  instances /);
});
