/** The aliases that work, and the spellings that 0.6 removed. */

import { expect, test, vi } from 'vitest';
import { parsedLine } from '../../../test/kit/cli/parsed-line.ts';
import { refusal } from '../../../test/kit/refusal.ts';

vi.setConfig({ testTimeout: 120_000 });

test.each([
  ['ps --cell h1', 'ps --host h1'],
  ['volume add data --cell h1', 'volume add data --host h1'],
  ['user grant shop --remove', 'user grant shop --rm'],
  ['host drain --monitor', 'host drain --watch'],
  ['rebalance --stop', 'rebalance --cancel'],
  ['restart --stop web', 'cancel web'],
  ['update --abort web', 'cancel web'],
  ['update --pause web', 'pause web'],
  ['update --continue web', 'resume web'],
  ['update web --timeout 9s', 'update web --ready-within 9s'],
  ['restart web --timeout 9s', 'restart web --ready-within 9s'],
  ['upgrade --check', 'upgrade --plan'],
  ['schedule set dump --cron daily', 'schedule set dump --schedule daily'],
  ['run web web:1 --dir /srv', 'run web web:1 --workdir /srv'],
  ['update web --no-dir', 'update web --no-workdir'],
  ['plan scale web 3', 'scale web 3 --plan'],
  ['plan drain h1', 'host drain h1 --plan'],
  ['plan rebalance', 'rebalance --plan'],
  ['brain settings', 'settings'],
  ['cert rotate-ca abort', 'cert rotate-ca cancel'],
  ['volume backup data --keep last=3', 'volume backup-config data --keep last=3'],
  ['volume backup data --drill', 'volume drill data'],
  ['debug newer --before 0.3.0', 'debug newer'],
])('skep %s is a usage error, and skep %s replaces it', async (removed, replacement) => {
  const { message, hint } = await refusal(parsedLine(removed.split(' ')));
  expect(message).toMatch(/unknown (option|command)|takes no arguments/);
  expect(hint ?? '').not.toContain('did you mean --');
  await expect(parsedLine(replacement.split(' '))).resolves.toHaveProperty('command');
});

test.each([
  ['ps --hots h1', '--host'],
  ['ps --hepl', '--help'],
  ['ps --no-header', '--no-headers'],
  ['run web web:1 --memroy=1G', '--memory'],
  ['update web --work-dir /srv', '--workdir'],
])('skep %s suggests %s', async (line, flag) => {
  expect((await refusal(parsedLine(line.split(' ')))).hint).toContain(`did you mean ${flag}?`);
});

test.each([
  ['tasks', 'task ls'],
  ['-o name secrets', 'secret ls -o name'],
  ['hosts ls', 'host ls'],
  ['lrps --json', 'ps --json -o json'],
  ['inspect web', 'show web'],
  ['volume list', 'volume ls'],
  ['volume add data', 'volume create data'],
  ['token rm abc', 'token revoke abc'],
  ['server rm h1 --anyway', 'server remove h1 --force'],
  ['scale -d web=3', 'scale -d web 3'],
  ['service scale web=3', 'scale web 3'],
  ['ps -a', 'ps --all'],
  ['-q node ls', 'host ls -q'],
  ['get nodes', 'host ls'],
  ['cordon h1', 'host cordon h1'],
  ['uncordon h1', 'host uncordon h1'],
  ['port-forward web 8080:80', 'forward web 8080:80'],
  ['rollout status web', 'update --watch --or-ready web'],
  ['port-forward svc/web 9099:8080', 'forward web 9099:8080'],
  ['port-forward svc/0 80', 'forward svc/0 80'],
  ['rollout history web', 'history web'],
  ['rollout undo web', 'rollback web'],
  ['service ps web', 'ps web'],
  ['stack ps shop', 'ps --app shop'],
  ['-q diff -f a.yaml', 'up -q --dry-run -f a.yaml'],
  ['info', 'status'],
])('skep %s is equivalent to skep %s', async (line, same) => {
  expect(await parsedLine(line.split(' '))).toEqual(await parsedLine(same.split(' ')));
});

test('new aliases do not change the meaning of existing arguments', async () => {
  expect(await parsedLine(['console', 'list'])).toMatchObject({ command: 'console', args: ['list', []] });
  expect((await parsedLine(['exec', 'web', 'tool', '--json'])).args).toEqual(['web', ['tool', '--json']]);
  expect((await parsedLine(['host', 'drain', 'h1', '--anyway'])).flags).not.toHaveProperty('force');
  await expect(parsedLine(['run', 'web', 'web:1', 'tool', '--json'])).rejects.toThrow('unknown option');
});
