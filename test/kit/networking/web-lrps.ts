/** Workloads for networking tests, based on the test image. */
import type { DesiredLrpInput } from '../../../src/model/desired-lrp.ts';
import { testImage } from '../e2e-cluster.ts';

type Program = Pick<DesiredLrpInput, 'image' | 'memoryMb' | 'stopGraceMs' | 'action' | 'checks'>;

/** A web server that answers with the index of its instance. */
export const webServer = (port: number): Program => ({
  image: testImage,
  memoryMb: 16,
  stopGraceMs: 2_000,
  checks: [{ kind: 'tcp', port }],
  action: {
    kind: 'run',
    args: ['sh', '-c', `echo $INSTANCE_INDEX >/www/index.html; exec httpd -f -p ${port} -h /www`],
  },
});

/** An idle container to run clients from. */
export const idler: Program = {
  image: testImage,
  memoryMb: 16,
  stopGraceMs: 1_000,
  action: { kind: 'run', args: ['sleep', '1000000'] },
};
