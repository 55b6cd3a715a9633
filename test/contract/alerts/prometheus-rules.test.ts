/** Tests the bundled Prometheus rules with the real `promtool test rules`. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { type ProblemCode, problemKinds } from '../../../src/api/status/problem-codes.ts';
import { because } from '../../kit/skips.ts';
import { root } from '../../repo/sources.ts';

const noPromtool = spawnSync('promtool', ['--version']).error && 'promtool is not installed';

interface Case {
  readonly code: string;
  readonly severity: string;
  /** The evaluation time at which exactly one alert must be firing. */
  readonly at: string;
  readonly alert?: string;
}

/**
 * Simulates two servers reporting each problem for 16 minutes. No alert may fire at the very start or after the problem
 * ends.
 */
function promtool(cases: readonly Case[]): string {
  const firing = 'ALERTS{alertstate="firing", subject!=""}';
  const series = cases.flatMap(({ code, severity }) =>
    ['a', 'b'].map((server) => ({
      series: `skep_problems{instance="${server}", code="${code}", subject="${severity}", severity="${severity}"}`,
      values: '1+0x16 stale',
    })),
  );
  const checks = cases.map(({ code, severity, at, alert }) => ({
    expr: `count ${alert ? 'by (alertname)' : ''} (ALERTS{alertstate="firing", code="${code}", subject="${severity}"})`,
    eval_time: at,
    exp_samples: [{ labels: alert ? `{alertname="${alert}"}` : '{}', value: 1 }],
  }));
  const silences = ['0s', '18m'].map((at) => ({ expr: firing, eval_time: at, exp_samples: [] }));
  const tests = [{ interval: '1m', input_series: series, promql_expr_test: [...checks, ...silences] }];
  const directory = mkdtempSync(join(tmpdir(), 'skep-rules-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'tests.json');
  const rules = join(root, 'packaging/prometheus/skep-alerts.yml');
  writeFileSync(file, JSON.stringify({ rule_files: [rules], evaluation_interval: '20s', tests }));
  const { stdout, stderr } = spawnSync('promtool', ['test', 'rules', file], { encoding: 'utf8' });
  return stdout + stderr;
}

const conditions: readonly (readonly [ProblemCode, severity: string, alert: string, firesAt: string])[] = [
  ['lrp.unhealthy', 'error', 'SkepServiceDown', '20s'],
  ['lrp.unhealthy', 'warning', 'SkepServiceDegraded', '2m'],
  ['update.failed', 'warning', 'SkepUpdateFailed', '20s'],
  ['cell.lost', 'error', 'SkepHostLost', '20s'],
  ['zone.lost', 'error', 'SkepStorm', '20s'],
  ['task.failed', 'error', 'SkepTaskFailed', '20s'],
  ['volume.backup', 'error', 'SkepVolumeBackupFailed', '20s'],
  ['volume.backup-late', 'warning', 'SkepVolumeBackupLate', '2m'],
  ['volume.standby', 'warning', 'SkepVolumeStandbyStale', '15m'],
  ['certificate.authority', 'warning', 'SkepCertificateExpires', '2m'],
  ['disk.filling', 'warning', 'SkepDiskFilling', '2m'],
  ['disk.filling', 'error', 'SkepError', '20s'],
  ['route.errors', 'error', 'SkepRouteErrors', '20s'],
];

test.skipIf(because(noPromtool))(
  'each alert fires once its condition persists, and resolves afterwards',
  () => {
    const cases = conditions.map(([code, severity, alert, at]) => ({ code, severity, alert, at }));
    expect(promtool(cases)).toContain('SUCCESS');
  },
);

test.skipIf(because(noPromtool))('every problem fires exactly one alert', () => {
  const haveOwnMetrics = ['leader.none', 'state.stale', 'server.agent'];
  const cases = Object.entries(problemKinds)
    .filter(([code]) => !haveOwnMetrics.includes(code))
    .flatMap(([code, kind]) =>
      (['error', 'warning'] as const)
        .filter((severity) => kind[severity] !== undefined)
        .map((severity) => ({ code, severity, at: '15m' })),
    );
  expect(promtool(cases)).toContain('SUCCESS');
});
