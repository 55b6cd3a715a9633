/**
 * Runs each problem's suggested commands in a cluster state that has the problem. The scenarios are in
 * test/kit/problems.
 */

import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { crashedOn, lrp } from '../../../test/kit/alerts/unhealthy-cluster.ts';
import type { ApiServer } from '../../../test/kit/api-server.ts';
import { runCli } from '../../../test/kit/cli/cli-run.ts';
import { hiddenSpellings } from '../../../test/kit/cli/hidden-spellings.ts';
import { parsedLine, wholeProgram } from '../../../test/kit/cli/parsed-line.ts';
import { hostScenarios } from '../../../test/kit/problems/host-scenarios.ts';
import { type Scenarios, startScenario } from '../../../test/kit/problems/scenario.ts';
import { lostHome, volumeScenarios } from '../../../test/kit/problems/volume-scenarios.ts';
import { workScenarios } from '../../../test/kit/problems/work-scenarios.ts';
import { until } from '../../../test/kit/wait.ts';
import type { FoundProblem } from '../../api/status/problem.ts';
import { problemKinds } from '../../api/status/problem-codes.ts';
import { commandText } from '../../base/core/advice.ts';
import type { CellId } from '../../model/ids.ts';
import { incidentsOf } from '../../server/incidents/incidents.ts';
import { serverHealth } from '../../server/quorum/server-health.ts';
import { findProblems } from '../../server/status/problems.ts';
import { fixCost } from '../../wording/status/fix-costs.ts';
import { problemGroups } from '../../wording/status/problem-groups.ts';

vi.setConfig({ testTimeout: 120_000 });

const scenarios: Scenarios = { ...hostScenarios, ...workScenarios, ...volumeScenarios };

/** Values for the placeholders in hints. */
const chosen: Readonly<Record<string, string>> = {
  HOST: 'b',
  DEVICE: '/dev/spare',
  'HOST…': 'b',
  FILE: join(tmpdir(), `skep-state-${process.pid}.json`),
  TARGET: '/other',
  URL: 'https://hooks.test/new',
};

/** These need a real host, with its files, its Docker, its certificates, restic or git. Here they are only parsed. */
const needRealHost = [
  'app approve',
  'backup save',
  'backup show',
  'cert rotate-ca start',
  'doctor',
  'host add',
  'host storage',
  'image push',
  'server recover',
  'upgrade',
  'user add',
  'user revoke',
];

/** Extracts `skep` commands, ignoring other uses of the word such as `systemctl edit skep`. */
const commandsIn = (text: string): string[][] =>
  [...text.matchAll(/(?:^|: |&& |then )skep ([a-z].*?)(?=$|[,;] |\. | +#| &&)/g)].map(([, words = '']) =>
    words.split(' '),
  );

/** Commands with placeholders appear only in the text. */
const commandsOf = ({ ways, hint }: FoundProblem): (readonly string[])[] =>
  ways?.flatMap(({ command, text }) => (command ? [command] : commandsIn(text))) ?? commandsIn(hint);

/** Includes the notices that `skep status` omits from its problem list. */
async function allProblemsOf({ context, replica: { state }, signal }: ApiServer): Promise<FoundProblem[]> {
  return findProblems(context, state, await serverHealth(context, state, signal), Date.now());
}

/** No brain or cell is running, so a command passes if it succeeds, writes a record or contacts a cell. */
async function refusalOf(api: ApiServer, command: readonly string[]): Promise<string | undefined> {
  const before = api.bbs.store.revision;
  // The scenarios' hosts do not exist, so keep ssh off the PATH.
  const run = runCli([...command, '--yes'], { server: api.socketPath, env: { PATH: '/nonexistent' } });
  let code: number | undefined;
  void run.code.then((ended) => {
    code = ended;
  });
  // `skep why` exits 1 for a broken route.
  const hasAnswered = () => code === 0 || (code === 1 && command[0] === 'why' && run.err.text === '');
  const hasPassed = () => hasAnswered() || api.bbs.store.revision > before || api.opened.length > 0;
  await until(() => code !== undefined || hasPassed());
  const refusal = hasPassed() ? undefined : run.out.text + run.err.text;
  run.signal('SIGINT');
  await run.code;
  return refusal;
}

test('every kind of problem has a scenario', () => {
  expect(Object.keys(scenarios).sort()).toEqual(Object.keys(problemKinds).sort());
});

const program = await wholeProgram();
const cases = Object.entries(scenarios).flatMap(([code, some]) =>
  [some].flat().map((scenario) => [code, scenario] as const),
);

test.each(cases)('the advice for %s works as printed', async (code, scenario) => {
  const first = await startScenario(scenario);
  const problems = (await allProblemsOf(first)).filter((one) => one.code === code);
  expect(problems).not.toEqual([]);
  const fixes = problems.flatMap(({ ways = [] }) => ways).filter(({ command }) => command !== undefined);
  expect
    .soft(
      fixes.filter((fix) => fixCost(fix) === undefined),
      'fixes missing from fix-costs.ts',
    )
    .toEqual([]);
  const commands = problems.flatMap(commandsOf);
  expect.soft(commands.map((words) => words.join(' '))).toEqual(scenario.advises ?? []);
  for (const [at, command] of commands.entries()) {
    const words = command.map((word) => chosen[word] ?? word);
    expect.soft(hiddenSpellings(program, commandText(words).split(' ').slice(1))).toEqual([]);
    if (needRealHost.includes((await parsedLine(words)).command)) continue;
    expect
      .soft(await refusalOf(at === 0 ? first : await startScenario(scenario), words), words.join(' '))
      .toBeUndefined();
  }
});

test('groups a lost host with its effects and fixes as one problem', async () => {
  const api = await startScenario({ records: [...lostHome, lrp('web', [crashedOn('a')])] });
  const groups = problemGroups((await api.client.call('status', {}, api)).problemList ?? []);
  expect(groups.map(({ cause, effects }) => [cause, ...effects].map(({ subject }) => subject))).toEqual([
    ['b', 'db', 'data'],
    ['web'],
  ]);
  for (const words of ['status', 'cell show b', 'why b']) {
    const run = runCli(words.split(' '), { server: api.socketPath });
    expect([await run.code, run.err.text]).toEqual([0, '']);
    expect(run.out.text).toMatch(
      /PROBLEM {2}1 host is down: b .*\n +- db is down.*\n +- volume data: its host b is down\n +Try: power it on/,
    );
    expect(run.out.text.match(/skep volume takeover data.*\n.*/g)).toEqual([
      expect.stringMatching(/data\n +loses the writes since .* ago$/),
    ]);
  }
  await expect(api.client.call('getCell', { params: { id: 'b' as CellId } }, api)).rejects.toThrow(
    'host b is down',
  );
});

test('the first line, the problem list, skep status and alerts all start with the cause', async () => {
  const api = await startScenario({ records: [...lostHome, lrp('web', [crashedOn('a')])] });
  const { verdict, problemList } = await api.client.call('status', {}, api);
  const title = 'b is down: db stopped; a standby is ready';

  expect(verdict?.items.map(({ text }) => text)).toEqual([title, 'web is down']);
  expect(problemGroups(problemList).map((group) => group.title)).toEqual([title, 'web is down']);
  expect(incidentsOf(api.replica.state, await allProblemsOf(api), Date.now())[0]?.title).toBe(
    `host ${title}`,
  );

  const run = runCli(['status'], { server: api.socketPath });
  await run.code;
  expect(run.out.text.match(/^PROBLEM/gm)).toHaveLength(2);
  expect(run.out.text).toContain('Try: see why: skep why web');
});
