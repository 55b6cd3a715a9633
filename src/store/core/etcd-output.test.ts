import { describe, expect, test } from 'vitest';
import { explainExit, hasNoVoters, histogramQuantile, metricLabel, metricValue } from './etcd-output.ts';

const says = (voters: string): string =>
  `{"level":"info","ts":"x","caller":"raft/raft.go:1","msg":"8e switched to configuration voters=(${voters})"}\n`;

test.each([
  ['the log has no voter list yet', '{"level":"info","msg":"starting"}\n', false],
  ['the log has only an empty voter list', says(''), true],
  [
    'an empty voter list is followed by the member itself, as in a normal start',
    says('') + says('3425533908852586154'),
    false,
  ],
  ['the voter list is empty after a restart', says('342') + says(''), true],
])('%s', (_name, log, expected) => expect(hasNoVoters(log)).toBe(expected));

describe('etcd exit', () => {
  const exited = { code: 1, killedBy: undefined };
  const fatal = (error: string): string =>
    [
      '{"level":"info","ts":"x","msg":"starting an etcd server","error":"no"}',
      `{"level":"fatal","ts":"x","caller":"y","msg":"discovery failed","error":"${error}","stacktrace":"go.etcd.io"}`,
    ].join('\n');

  /** Actual fatal errors from etcd 3.4.23. */
  test.each([
    ['listen tcp 127.0.0.1:7401: bind: address already in use', 'Unavailable', 'etcd port is already in use'],
    [
      'listen tcp 10.9.9.9:7401: bind: cannot assign requested address',
      'InvalidConfig',
      'not assigned to this',
    ],
    [
      'couldn\'t find local name \\"a\\" in the initial cluster configuration',
      'InvalidConfig',
      'another cluster',
    ],
    [
      'cannot fetch cluster info from peer urls: could not retrieve cluster information',
      'Unavailable',
      'no other server',
    ],
    ['error validating peerURLs {ClusterID:x}: member count is unequal', 'InvalidConfig', 'another cluster'],
    ['member 5c76a90ae78bcee7 has already been bootstrapped', 'InvalidConfig', 'another cluster'],
    ['wal: max entry size limit exceeded', 'Unavailable', 'corrupt'],
    ['walpb: crc mismatch', 'Unavailable', 'corrupt'],
    [
      'cannot access data directory: open x/.touch: permission denied',
      'InvalidConfig',
      'not allowed to write to its data directory',
    ],
    ['write x: no space left on device', 'Unavailable', 'disk containing the data directory is full'],
  ])('explains %s', (error, code, says) => {
    const reason = explainExit(fatal(error), exited);
    expect(reason.code).toBe(code);
    expect(reason.message).toContain(says);
    expect(reason.message).toContain('exit 1');
    expect(reason.message).toContain(error.replaceAll('\\"', '"'));
    expect(reason.hint).not.toBe('');
  });

  test("reports a panic's message without its stack trace", () => {
    const log =
      'panic: freepages: failed to get all reachable pages (page 3)\n\ngoroutine 1 [running]:\nmain.main()\n';
    const reason = explainExit(log, { code: 2, killedBy: undefined });
    expect(reason.message).toContain('corrupt');
    expect(reason.message).toContain('page 3');
    expect(reason.message).not.toContain('goroutine');
  });

  test.each([
    [
      'etcd 3.5 and 3.6',
      '{"level":"warn","ts":"x","caller":"etcdmain/etcd.go:75","msg":"failed to verify flags","error":"--max-txn-ops must be above 0"}',
      'etcd exited (exit 1): failed to verify flags: --max-txn-ops must be above 0',
    ],
    [
      'an unknown flag in any version',
      'flag provided but not defined: -enable-v2\nUsage:\n\n  etcd [flags]\n    Start an etcd server.\n',
      'etcd exited (exit 1): flag provided but not defined: -enable-v2',
    ],
  ])('finds the rejected flag: %s', (_version, log, says) => {
    expect(explainExit(log, exited).message).toBe(says);
  });

  test('passes unknown errors through', () => {
    expect(explainExit(fatal('the moon is full'), exited).message).toBe(
      'etcd exited (exit 1): the moon is full',
    );
  });

  test('reports a kill without blaming an unrelated warning', () => {
    const log =
      '{"level":"info","ts":"x","msg":"serving"}\n{"level":"warn","ts":"x","msg":"slow","error":"x"}\n';
    const reason = explainExit(log, { code: undefined, killedBy: 'SIGKILL' });
    expect(reason.message).toBe('etcd exited (killed by SIGKILL)');
    expect(explainExit('', { code: undefined, killedBy: undefined }).message).toBe('etcd exited');
  });

  test('explains how a removed member can rejoin', () => {
    const log =
      '{"level":"warn","msg":"server error","error":"the member has been permanently removed from the cluster"}';
    const reason = explainExit(log, { code: 0, killedBy: undefined });
    expect(reason.code).toBe('InvalidConfig');
    expect(reason.hint).toContain('--server=false');
  });
});

describe('etcd metrics', () => {
  const text = `# HELP etcd_server_has_leader Whether or not a leader exists.
etcd_server_has_leader 1
etcd_mvcc_db_total_size_in_bytes 2.4576e+07
etcd_server_version{server_version="3.4.23"} 1
etcd_disk_wal_fsync_duration_seconds_bucket{le="0.001"} 50
etcd_disk_wal_fsync_duration_seconds_bucket{le="0.002"} 900
etcd_disk_wal_fsync_duration_seconds_bucket{le="0.004"} 995
etcd_disk_wal_fsync_duration_seconds_bucket{le="+Inf"} 1000
`;

  test('parses values, labels and quantiles', () => {
    expect(metricValue(text, 'etcd_server_has_leader')).toBe(1);
    expect(metricValue(text, 'etcd_mvcc_db_total_size_in_bytes')).toBe(24_576_000);
    expect(metricValue(text, 'none')).toBeUndefined();
    expect(metricLabel(text, 'etcd_server_version', 'server_version')).toBe('3.4.23');
    expect(histogramQuantile(text, 'etcd_disk_wal_fsync_duration_seconds', 0.99)).toBe(0.004);
    expect(histogramQuantile(text, 'etcd_disk_wal_fsync_duration_seconds', 0.999)).toBe(0.004);
    expect(histogramQuantile(text, 'etcd_disk_wal_fsync_duration_seconds', 0.9)).toBe(0.002);
  });

  test('returns no quantile with too few observations', () => {
    expect(histogramQuantile('x_bucket{le="1"} 9\nx_bucket{le="+Inf"} 9\n', 'x', 0.99)).toBeUndefined();
  });
});
