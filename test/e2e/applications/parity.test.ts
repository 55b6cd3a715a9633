/** Compares the test/parity cases under Skep with recorded Docker Compose results. */

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { skepProgram } from '../../kit/program.ts';
import { whyNoHosts } from '../../kit/rig.ts';
import { because } from '../../kit/skips.ts';
import { probesOf, recordedCases, recordOf } from '../../parity/cases.ts';
import { type CommandHost, commandRecordOf, startCommandHost } from '../../parity/commands.ts';
import { differences } from '../../parity/differences.ts';
import { faultsOf } from '../../parity/judge.ts';
import { type UnderSkep, underSkep } from '../../parity/under-skep.ts';

describe.skipIf(because(await whyNoHosts()))(
  'services behave as under Compose, or skep up reports the difference',
  () => {
    let shown: ReadonlyMap<string, UnderSkep>;
    beforeAll(async () => {
      shown = await underSkep(recordedCases);
    }, 1_500_000);

    test.each(recordedCases)('%s', (name) => {
      const skep = shown.get(name) ?? { facts: {}, said: '' };
      expect(faultsOf(probesOf(name), recordOf(name), skep, differences), skep.said).toEqual([]);
    });
  },
);

/** A sample. `npm run parity` runs all the command cases. */
const commands =
  `up_ignores_other_errors up_renews_anonymous_volumes up_project_directory depends_no_deps depends_unhealthy
  depends_restart_on_update run_before_up run_builds_first run_own_anonymous_volume restart_keeps_hostnames
  profiles_start_skips down_cancels_tasks logs_show_settings build_does_not_start`.split(/\s+/);

describe.skipIf(because(await whyNoHosts()))(
  'commands behave as under Compose, or report the difference',
  () => {
    let host: CommandHost;
    beforeAll(async () => {
      host = await startCommandHost(skepProgram.at(-1) ?? '');
    }, 600_000);
    afterAll(() => host?.remove(), 180_000);

    test.concurrent.each(commands)(
      '%s',
      async (name) => {
        const skep = await host.run('skep', name);
        expect(faultsOf([name], commandRecordOf(name), skep, differences), skep.said).toEqual([]);
      },
      600_000,
    );
  },
);
