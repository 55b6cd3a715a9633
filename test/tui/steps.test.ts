/** The terminal UI shows the running or failed step, based on the server's records. */
import { expect, onTestFinished, test } from 'vitest';
import { viewQuerySchema } from '../../src/api/views/view-shapes.ts';
import { silentLog } from '../../src/base/log.ts';
import type { InstanceGuid } from '../../src/model/ids.ts';
import { instanceWithPull, taskWithPull } from '../../src/server/images/pulls.ts';
import { ViewHub } from '../../src/server/views/hub.ts';
import { windowOf } from '../../src/server/views/window.ts';
import { describePage } from '../../src/tui/core/details/describe-page.ts';
import { frameText } from '../../src/tui/core/screen/frame.ts';
import { buildActual, buildCell, buildDesired, buildTask, builtAt } from '../kit/builders.ts';
import { stateReplica } from '../kit/store/state-replica.ts';
import { drivePage } from '../kit/tui/page-driver.ts';
import { driveTui } from '../kit/tui/tui-app.ts';
import { virtualClock } from '../kit/virtual-clock.ts';

const size = { columns: 200, rows: 30 };
const [setup, upload] = ['set-up step 2 (run pip)', 'step 2 (upload of /out)'];
const line = 'step 1 (run make): Exited with status 2';
const crash = { crashCause: { code: 'step-failed', line } };
const starting = buildActual({ index: 0, state: 'CLAIMED', cellId: 'a' });
const running = buildTask({ guid: 'runs', state: 'RUNNING', cellId: 'a', attempt: 'x' });
const steps = [
  { instanceGuid: starting.instanceGuid as InstanceGuid, step: setup },
  { instanceGuid: 'x' as InstanceGuid, step: upload },
];
const replica = stateReplica({
  cells: [buildCell('a', { steps })],
  desired: [buildDesired({ instances: 2 })],
  actual: [starting, buildActual({ index: 1, state: 'CRASHED', crashCount: 4, ...crash })],
  tasks: [running, buildTask({ guid: 'failed', state: 'COMPLETED', failed: true, ...crash })],
});

test.each([
  ['instances', setup],
  ['tasks', upload],
] as const)('the list of %s shows the running and the failed step', (kind, step) => {
  const hub = new ViewHub({ replica, clock: virtualClock(builtAt), log: silentLog });
  onTestFinished(() => hub.close());
  const app = driveTui({
    size,
    now: builtAt,
    rows: () => [],
    home: (pages) => pages.list({ kind }),
    answer(query) {
      const checked = viewQuerySchema.parse(query);
      return windowOf(
        hub.acquire(checked, () => undefined),
        checked,
        1,
        replica,
      );
    },
  });
  for (const words of [step, line]) expect(frameText(app.draw())).toContain(words);
});

test.each([
  [
    { kind: 'instance', guid: starting.guid, index: 0 },
    'instances',
    { rows: [instanceWithPull(replica.state, starting)] },
    setup,
  ],
  [{ kind: 'task', guid: running.guid }, 'task', taskWithPull(replica.state, running), upload],
] as const)('the description of %o shows the running step', (subject, want, value, step) => {
  const driver = drivePage(describePage(subject), { now: builtAt, size });
  driver.send({ kind: 'data', want, data: { kind: 'answer', value } });
  expect(driver.screen()).toContain(step);
});
