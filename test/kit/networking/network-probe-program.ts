/** Prints the doctor's network checks. It is a separate program because it must run in the test's network namespace. */
import { systemClock } from '../../../src/base/node/system-clock.ts';
import { networkChecks } from '../../../src/router/core/network-doctor.ts';
import { probeNetwork } from '../../../src/router/kernel/network-probe.ts';

const { signal } = new AbortController();
const asked: string[] = [];
/** Each name server misses its first query, as on a busy host. */
const answers = async (address: string): Promise<boolean> => {
  asked.push(address);
  return asked.filter((one) => one === address).length > 1;
};
const options = { range: '198.19.0.0/16', answers, clock: systemClock, signal };
process.stdout.write(JSON.stringify(networkChecks(await probeNetwork(options), true)));
