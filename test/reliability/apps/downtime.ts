/** Measures downtime as a visitor on the rig's laptop sees it. */
import { readFileSync } from 'node:fs';
import { eventually } from '../../kit/wait.ts';
import { laptop } from '../hosts/laptop.ts';
import { fileOn, must, shell } from '../hosts/rig.ts';

/** Requests the page ten times a second. Returns the total length of the gaps between successes that contain a failure. */
export async function measureDowntime(url: string, work: () => Promise<unknown>): Promise<number> {
  const read = () =>
    readFileSync(fileOn(laptop, 'root/probes'), 'utf8')
      .split('\n')
      .slice(0, -1)
      .map((line) => ({ isUp: line.startsWith('200 '), at: Number(line.split(' ')[1]) }));
  const waitUntilUp = (since: number) =>
    eventually(`${url} responds`, () => {
      if (!read().some(({ isUp, at }) => isUp && at > since)) throw new Error('it is down');
    });

  await must(laptop, ': >probes; touch probing');
  const probe = `echo $(curl -so /dev/null -m 10 -w '%{http_code}' '${url}') $(date +%s%3N) >>probes`;
  const probing = shell(laptop, `while [ -e probing ]; do ${probe}; sleep 0.1; done`, 3_600_000);
  try {
    await waitUntilUp(0);
    await work();
    await waitUntilUp(Date.now());
  } finally {
    await must(laptop, 'rm probing');
    await probing;
  }

  const probes = read();
  let [downtime, lastUpAt] = [0, 0];
  for (const [index, { isUp, at }] of probes.entries()) {
    if (!isUp) continue;
    if (lastUpAt > 0 && probes[index - 1]?.isUp === false) downtime += at - lastUpAt;
    lastUpAt = at;
  }
  return downtime;
}
