/** Mutating commands accept `--plan` and change nothing with it. No leader is running. */
import { beforeEach, expect, test, vi } from 'vitest';
import { lostHosts, route, update } from '../../../test/kit/alerts/unhealthy-cluster.ts';
import { buildDesired, buildTask } from '../../../test/kit/builders.ts';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import { wholeProgram } from '../../../test/kit/cli/parsed-line.ts';
import { cell } from '../../../test/kit/problems/scenario.ts';
import { buildVolume, volumeTexts } from '../../../test/kit/volumes/volume-play.ts';
import { isReading } from '../../tui/core/app/shell-language.ts';
import { allShown } from '../help/page.ts';
import { commandWords } from '../parsing/usage.ts';
import { verbs } from '../run/all-verbs.ts';

vi.setConfig({ testTimeout: 120_000, hookTimeout: 120_000 });

const fixture = cliFixture();

async function plan(line: string) {
  const before = fixture.api.bbs.store.revision;
  const result = await fixture.skep([...line.split(' '), '--plan', '--yes']);
  expect([fixture.api.bbs.store.revision, fixture.api.opened]).toEqual([before, []]);
  return result;
}

beforeEach(async () => {
  await fixture.seedLrp('web', 2);
  await fixture.seed({
    ...lostHosts(['h3'], ['c-1', 'x', 'y']),
    cells: [cell('c-1')],
    desired: [
      buildDesired({ guid: 'idle', instances: 0 }),
      buildDesired({
        guid: 'huge',
        instances: 0,
        memoryMb: 9_000,
      }),
    ],
    tasks: [buildTask()],
    raw: { ...volumeTexts(buildVolume('data', 'c-1')), ...route('a.test', 'web').raw },
  });
  await fixture.skep('schedule add dump daily --in web -- true'.split(' '));
});

test.each([
  ['stop web', 0, /WOULD STOP.*web\/0 +c-1.*|web\/1 +c-1/s],
  ['stop web/1', 0, /^web\/1 would be stopped and replaced with a new instance\.\n\n.*\nweb\/1 +c-1\n$/],
  ['stop web/7', 3, /has no instance 7/],
  ['start idle', 0, /idle\/0 +- +c-1/],
  ['start huge', 5, /NO PLACE FOR.*huge\/0/s],
  ['start web', 0, /^web is not stopped.\n$/],
  ['restart web/0 --max-parallel 2', 0, /2 at a time.*\n\n.*\nweb\/0 +c-1\n$/],
  ['rm web idle', 0, /web and its 2 instances would be removed.*web\/1 +c-1.*idle and .* would be removed/s],
  ['rm wbe', 3, /did you mean "web"/],
  ['volume rm data', 0, /^Skep would ask: .*data.*This cannot be undone/s],
  ['volume rm data data@nonesuch', 3, /has no old copy/],
  ['volume rename data data', 2, /already has that name/],
  ['volume rename data other', 0, /The server would accept/],
  ['volume import data', 0, /Replace the data.*The server would accept/s],
  ['volume import data --host nonesuch', 3, /nonesuch/],
  ['app restore shop --as Rescue', 2, /--as: may only contain/],
  ['backup off', 3, /has no backup target/],
  ['schedule rm dump', 0, /The server would accept/],
  ['route rm a.test', 0, /^Skep would ask: Remove a.test/],
  [
    'host cordon c-1',
    0,
    /^Skep would first send the request POST \/v1\/cells\/c-1\/cordon\nNothing was changed[^\n]*\n$/,
  ],
  ['host forget h3', 0, /DELETE \/v1\/cells\/h3/],
  ['pause dump', 0, /POST \/v1\/schedules\/dump\/pause/],
  ['cancel job', 0, /POST \/v1\/tasks\/job\/cancel/],
  ['run new web:1', 0, /POST \/v1\/lrps\n/],
])('skep %s --plan changes nothing', async (line, status, said) => {
  const { code, out, err } = await plan(line);
  expect([code, out + err]).toEqual([status, expect.stringMatching(said)]);
});

test.each(['cancel web', 'pause web'])('skep %s --plan does not affect the running update', async (line) => {
  await fixture.seed(update('web'));
  expect((await plan(line)).out).toContain('POST /v1/lrps/web/update/');
});

test('--json prints plans and the services removed by skep rm', async () => {
  expect(JSON.parse((await plan('stop web --json')).out)).toMatchObject([
    { guid: 'web', stops: [{ from: 'c-1' }, { from: 'c-1' }] },
  ]);
  expect(JSON.parse((await plan('host cordon c-1 --json')).out)).toEqual({
    lines: [],
    request: 'POST /v1/cells/c-1/cordon',
  });
  expect(JSON.parse((await fixture.skep('rm idle -y -d --json'.split(' '))).out)).toEqual([{ guid: 'idle' }]);
});

test('--json lists the requests of a command that has no output of its own', async () => {
  expect(JSON.parse((await fixture.skep('host cordon c-1 --json'.split(' '))).out)).toEqual({
    requests: ['POST /v1/cells/c-1/cordon'],
  });
});

/** Commands that act locally or inside a container, or only run a test. */
const withoutPlan =
  /^(ui|completion|agent|build|unfence|dev|exec|attach|cp|forward|(ctx|import|backup|console) .*|.*\b(shell|test|status|import|export|get|push|load|recover))$/;

test('every mutating command that is not exempt accepts --plan', async () => {
  const leaves = allShown(await wholeProgram()).filter(({ commands }) => commands.length === 0);
  const lacking = leaves
    .filter(({ options }) => !options.some((one) => /--plan\b/.test(one.flags)))
    .map(commandWords)
    .filter((path) => !isReading({ verbs } as never, path.split(' ')) && !withoutPlan.test(path));
  expect(lacking, 'declare them plannable()').toEqual([]);
});
