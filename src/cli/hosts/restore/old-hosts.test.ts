import { expect, test } from 'vitest';
import type { Visited } from '../members.ts';
import { refuseRunningHosts } from './old-hosts.ts';

const newHost = (address: string, stdout = '') =>
  ({
    destination: 'root@new',
    facts: { addresses: [address] },
    remote: { run: async () => ({ stdout }) },
  }) as unknown as Visited;
const check = (isOpen: boolean, host: Visited) =>
  refuseRunningHosts({ listening: async (all) => (isOpen ? [...all] : []) }, ['192.0.2.1:7400'], [host]);

test('an old address that responds stops the restore, unless a new host has it', async () => {
  await expect(check(true, newHost('192.0.2.9'))).rejects.toThrow('responding at 192.0.2.1');
  await expect(check(false, newHost('192.0.2.9', '192.0.2.1\n'))).rejects.toThrow('responding at 192.0.2.1');
  await check(false, newHost('192.0.2.9'));
  await check(true, newHost('192.0.2.1'));
});
