/**
 * An edge host in a network namespace. It reads address assignments and prints reports as JSON lines. A web server
 * stands in for HAProxy.
 */
import { createServer } from 'node:net';
import { createInterface } from 'node:readline';
import { seededRng } from '../../../src/base/core/rng.ts';
import type { AddressDuty } from '../../../src/model/public-address.ts';
import { putText } from '../../../src/router/dns/text-file.ts';
import { AddressKeeper } from '../../../src/router/kernel/address-keeper.ts';
import { skippingClock, skipToUpdateCheck } from '../../kit/networking/skipping-clock.ts';
import { recordingLog } from '../../kit/recording-log.ts';

const [name, own = '', folder = ''] = process.argv.slice(2);
const { signal } = new AbortController();
const tools = { clock: skippingClock, rng: seededRng(1), log: recordingLog().log, signal };
const keeper = new AddressKeeper({ ...tools, own, folder, putText, hasSystemd: false });
keeper.onReports(() => process.stdout.write(`${JSON.stringify(keeper.reports)}\n`));

const proxy = createServer((client) =>
  client.on('error', () => undefined).once('data', () => client.end(`HTTP/1.0 200 OK\r\n\r\n${name}\n`)),
);
proxy.listen(80, '0.0.0.0');
process.on('SIGUSR2', () => proxy.close());
process.on('SIGHUP', skipToUpdateCheck);
for await (const line of createInterface(process.stdin))
  keeper.take(JSON.parse(line) as AddressDuty[], { ports: [80], speaksHttp: true });
