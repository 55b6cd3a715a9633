/** Prints what the doctor finds about services, because it must look from the network namespace that a test has made. */
import { systemClock } from '../../../src/base/node/system-clock.ts';
import { networkChecks } from '../../../src/router/core/network-doctor.ts';
import { probeNetwork } from '../../../src/router/kernel/network-probe.ts';

const { signal } = new AbortController();
const asked: string[] = [];
/** As on a busy host, each name server misses its first question. */
const answers = async (address: string): Promise<boolean> => {
  asked.push(address);
  return asked.filter((one) => one === address).length > 1;
};
const options = { range: '198.19.0.0/16', answers, clock: systemClock, signal };
process.stdout.write(JSON.stringify(networkChecks(await probeNetwork(options), true)));
