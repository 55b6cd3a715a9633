import { expect, test } from 'vitest';
import { buildCell } from '../../../test/kit/builders.ts';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import { until } from '../../../test/kit/wait.ts';
import { sendData } from '../../agent/links/send.ts';
import { edgeSettingsKey } from '../../store/core/keys.ts';

const fixture = cliFixture();
const skep = (line: string) => fixture.skep(line.split(' '));
const address = '10.0.0.99';
const held = [{ address, holds: true, isReady: true, isFinishing: false, interface: 'eth0' }];

async function seed(...hosts: string[]): Promise<void> {
  const fields = { knows: ['services'], address: '10.0.0.11', addresses: held };
  await fixture.seed({ cells: hosts.map((host) => buildCell(host, fields)) });
  await fixture.api.seed({ puts: [{ key: edgeSettingsKey, value: JSON.stringify({ v: 1, hosts }) }] });
}

test.each([
  ['10.0.0.11', 'is the address of host c-1'],
  ['198.19.3.4', 'is in the service IP range'],
  ['127.0.0.2', 'is a loopback address'],
  ['2001:db8::1', 'must be IPv4'],
  ['10.0.0.99/24', 'must be a single IPv4 address'],
  ['010.0.0.99', 'must be a single IPv4 address'],
  ['10.0.0.99 --interface a"}', 'must be a network interface'],
])('rejects %s even with --force', async (words, reason) => {
  await seed('c-1');
  expect(await skep(`address add --force ${words}`)).toMatchObject({
    code: 2,
    err: expect.stringContaining(reason),
  });
});

test('rejects an address in use by another machine', async () => {
  await seed('c-1');
  const adding = skep(`address add ${address}`);
  const { cell } = await until(() => fixture.api.opened[0]);
  await sendData(cell, { obstacle: 'a printer has it' });
  expect((await adding).err).toContain(`cannot assign ${address} to c-1: a printer has it`);
  expect((await skep('address ls -o name')).out).toBe('');
});

test('reports an address active on two hosts as a failure until it is removed', {
  timeout: 60_000,
}, async () => {
  await seed('c-1', 'c-2');
  expect((await skep(`address add --force ${address}`)).code).toBe(1);
  expect((await skep('address ls')).out).toMatch(/10.0.0.99 +c-1,c-2 +eth0/);
  expect((await skep('status')).out).toContain(`floating IP ${address} is active on 2 hosts`);
  expect((await skep(`address rm ${address}`)).err).toContain('--yes');
  const removing = skep(`address rm ${address} --yes`);
  await until(() => fixture.api.replica.state.edge.addresses === undefined);
  expect((await skep('status')).out).not.toContain(address);
  const { removed } = await fixture.api.client.call('listAddresses', {}, fixture.api);
  expect(removed?.map(({ host }) => host)).toEqual(['c-1', 'c-2']);
  await fixture.seed({
    cells: ['c-1', 'c-2'].map((host) => buildCell(host, { knows: ['services'] })),
  });
  expect((await removing).code).toBe(0);
});
