/**
 * Tests the CLI against terminal escape injection. Every string in every record contains escape sequences, and none may
 * reach the output unescaped.
 */
import { expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { actualLrpSchema } from '../../src/model/actual-lrp.ts';
import { cellPresenceSchema, leaderSchema, serverSchema } from '../../src/model/cell.ts';
import { brainSettingsSchema, cellSpecSchema } from '../../src/model/cell-spec.ts';
import { desiredLrpSchema } from '../../src/model/desired-lrp.ts';
import { clusterEventSchema, eventTypes } from '../../src/model/event.ts';
import type { CellId } from '../../src/model/ids.ts';
import { taskSchema } from '../../src/model/task.ts';
import { encode } from '../../src/store/core/codec.ts';
import {
  actualKey,
  cellSpecKey,
  desiredKey,
  eventKey,
  leaderKey,
  presenceKey,
  serverKey,
  taskKey,
} from '../../src/store/core/keys.ts';
import { buildActual, buildCell, buildDesired, buildDrained, buildTask, builtAt } from '../kit/builders.ts';
import { cliFixture } from '../kit/cli/cli-fixture.ts';
import { obeyed, poison, trick } from './poison.ts';

const fixture = cliFixture();

const refusal = {
  message: 'no cell has enough memory',
  cells: 2,
  counts: { memory: 2 },
  nearest: { cellId: 'c-1' as CellId, lacks: '128 MB' },
  change: 'ask for less',
};
const netInfo = {
  address: '10.0.0.1',
  instanceAddress: '172.17.0.2',
  ports: [{ containerPort: 80, hostPort: 6 }],
};
const run = (index: number, change: object) =>
  poison(buildActual({ guid: 'web', index, updatedAt: builtAt, ...change }), actualLrpSchema);

/** Returns a record of each kind in each state, with escape sequences wherever the schema allows. */
function records(): [key: string, value: string][] {
  const desired = buildDesired({
    guid: 'web',
    instances: 3,
    annotation: 'note',
    labels: { team: 'a' },
  } as object);
  const task = buildTask({
    guid: 'job',
    cellId: 'c-1',
    state: 'COMPLETED',
    failed: true,
    failureReason: 'why',
  } as object);
  const cell = (id: string, change: object = {}) =>
    poison(
      buildCell(id, {
        labels: { rack: 'r7' },
        engine: { ok: false, name: 'docker', reason: 'gone' },
        ...change,
      }),
      cellPresenceSchema,
    );
  const server = {
    v: 1,
    server: 'host-a',
    apiAddress: '10.0.0.1:7400',
    memberId: '1',
    version: '1',
    startedAt: 1,
  } as const;
  const actual = [
    run(0, {
      state: 'RUNNING',
      cellId: 'c-1',
      netInfo,
      containerId: 'abc',
      checkOutput: 'not yet',
      routable: false,
    }),
    run(1, { state: 'CRASHED', crashCount: 3, crashReason: 'exited with status 1' }),
    run(2, { placementError: refusal }),
  ];
  return [
    [desiredKey('web' as never), encode('desired', poison(desired, desiredLrpSchema))],
    ...actual.map((one): [string, string] => [actualKey(one.guid, one.index), encode('actual', one)]),
    [taskKey('job' as never), encode('task', poison(task, taskSchema))],
    ...['c-1', 'c-2'].map((id): [string, string] => [
      presenceKey(id as CellId),
      encode('presence', cell(id)),
    ]),
    [cellSpecKey('c-2' as CellId), encode('cellSpec', poison(buildDrained('c-2'), cellSpecSchema))],
    [serverKey('host-a'), encode('server', poison(server, serverSchema))],
    [leaderKey, encode('leader', poison({ v: 1, server: 'host-a', raftTerm: 1, since: 1 }, leaderSchema))],
    ...eventTypes.map((type, i): [string, string] => {
      const event = {
        v: 1,
        at: builtAt + i,
        type,
        subject: i % 2 ? 'web' : 'job',
        message: 'it did',
        actor: 'alice',
        cellId: 'c-1',
      };
      return [eventKey(event.at, `e${i}`), encode('event', poison(event as never, clusterEventSchema))];
    }),
    ['/skep/v1/desired/bad', `{"v":1,"guid":${JSON.stringify(trick)}}`],
  ];
}

const commands: readonly string[][] = [
  ['ps'],
  ['ps', 'web'],
  ['cells'],
  ['cell', 'show', 'c-1'],
  ['cell', 'show', 'c-2'],
  ['status'],
  ['events'],
  ['audit'],
  ['why', 'web'],
  ['why', 'web/1'],
  ['why', 'job'],
  ['why', 'web', '--at', 'now'],
  ['task', 'ls'],
  ['task', 'show', 'job'],
  ['brain'],
  ['settings'],
  ['scale', 'web', '5', '--plan'],
  ['plan', 'lose', 'c-1'],
  ['host', 'drain', 'c-1', '--plan'],
  ['scale', 'web', '2'],
  ['cell', 'cordon', 'c-1', '--reason', 'x'],
  ['version'],
];

// The CLI's own colour codes, which are allowed.
const ownColours = new RegExp(String.raw`\u001b\[[0-9;]*m`, 'g');

test.each(commands.map((command) => [command.join(' '), command] as const))(
  'skep %s prints no raw escape sequences',
  async (_name, command) => {
    await fixture.api.seed({ puts: records().map(([key, value]) => ({ key, value })) });
    // Close requests to these cells immediately, or the server would wait for a response.
    const refusing = setInterval(() => {
      for (const { cell } of fixture.api.opened.splice(0)) cell.close(1000, 'no answer');
    }, 20);
    onTestFinished(() => clearInterval(refusing));
    for (const more of [[], ['-o', 'wide'], ['-o', 'json'], ['-o', 'yaml']]) {
      const { out, err } = await fixture.skep([...command, ...more], { terminal: false });
      const shown = (out + err).replaceAll(ownColours, '');
      expect(
        obeyed.exec(shown)?.[0],
        `${more.join(' ')}: ${JSON.stringify(shown).slice(0, 2_000)}`,
      ).toBeUndefined();
      expect(shown).not.toBe('');
    }
  },
);

test('escape sequences are made visible in tables and preserved in JSON and YAML', async () => {
  await fixture.api.seed({ puts: records().map(([key, value]) => ({ key, value })) });
  const { out } = await fixture.skep(['events']);
  expect(out).toContain('X^[[2J');
  const json = await fixture.skep(['events', '-o', 'json']);
  expect(JSON.stringify(JSON.parse(json.out))).toContain(JSON.stringify(trick).slice(1, -1));
  const yaml = await fixture.skep(['events', '-o', 'yaml']);
  expect(parse(yaml.out)).toEqual(JSON.parse(json.out));
});

test('escapes control characters in arguments and server errors', async () => {
  for (const command of [
    ['ps', trick],
    ['why', trick],
    ['cell', 'show', trick],
    ['scale', trick, '1'],
    [trick],
    ['ps', `--${trick}`],
  ]) {
    const { code, out, err } = await fixture.skep(command);
    expect(code).not.toBe(0);
    expect(obeyed.exec(out + err)?.[0], JSON.stringify(err)).toBeUndefined();
  }
});

test('the brain settings have no free-text fields', () => {
  const settings = brainSettingsSchema.parse({ v: 1 });
  expect(JSON.stringify(poison(settings, brainSettingsSchema))).not.toContain('[2J');
});
