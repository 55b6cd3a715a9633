import { describe, expect, it } from 'vitest';
import { checkAgentConfig } from './agent-config.ts';

const problemsOf = (input: unknown): string[] => {
  const checked = checkAgentConfig(input);
  return checked.ok ? [] : checked.problems.map((problem) => `${problem.path.join('.')}: ${problem.reason}`);
};

describe('the agent configuration', () => {
  it('requires only a name', () => {
    const checked = checkAgentConfig({ name: 'host-a' });
    expect(checked.ok && checked.config).toMatchObject({
      address: '127.0.0.1',
      server: true,
      ports: { api: 7400, etcdClient: 7401, etcdPeer: 7402 },
      cell: { enabled: true, zone: 'default', containers: 250, hostPorts: { from: 20_000, to: 29_999 } },
    });
  });

  it('lists every problem, not just the first', () => {
    expect(problemsOf({ name: 'a b', ports: { api: 0 }, cell: { zone: '' } })).toEqual([
      'name: may only contain letters, digits, ".", "_" and "-", and must start with a letter or digit',
      'ports.api: must be between 1 and 65535',
      'cell.zone: must not be empty',
    ]);
  });

  it.each([
    [{ name: 'a', adress: '127.0.0.1' }, 'adress: is not a known setting'],
    [{ name: 'a', cell: { memory: 5 } }, 'cell.memory: is not a known setting'],
    [{ name: 'a', dataDir: 'data' }, 'dataDir: must be an absolute path'],
    [{ name: 'a', logLevel: 'WARN' }, 'logLevel: must be one of debug, info, warn, error'],
    [{ name: 'a', server: 'yes' }, 'server: must be true, false or auto'],
    [
      { name: 'a', metricsListen: '0.0.0.0:7409' },
      'metricsListen: must be a loopback address, such as 127.0.0.1:7409, because metrics are served without TLS',
    ],
    [
      { name: 'a', server: false, join: ['b:7400'], explain: true },
      'explain: cannot be set when "server" is false',
    ],
    [{ name: 'a', ports: { api: 7400, etcdPeer: 7400 } }, 'ports: must all be different'],
    [
      { name: 'a', cell: { hostPorts: { from: 9, to: 8 } } },
      'cell.hostPorts: "from" must not be greater than "to"',
    ],
    [{ name: 'a', address: 'fe80::1' }, 'address: must not be link-local: use an address such as fd00::1'],
    [{ name: 'a', address: 'here' }, 'address: must be an IPv4 or IPv6 address'],
    [
      { name: 'a', join: ['fd00::1:7400'] },
      'join.0: must be ADDRESS:PORT, for example 127.0.0.1:7400 or [fd00::1]:7400',
    ],
  ])('rejects %j', (input, expected) => {
    expect(problemsOf(input)).toContain(expected);
  });

  it('normalizes IPv6 addresses, since they are compared as text', () => {
    const given = { name: 'a', address: 'FD00:0::1', join: ['[fd00:0:0::2]:7400', 'host-c:7400'] };
    const checked = checkAgentConfig({ ...given, metricsListen: '[::1]:7409' });
    expect(checked).toMatchObject({
      ok: true,
      config: { address: 'fd00::1', join: ['[fd00::2]:7400', 'host-c:7400'], metricsListen: '[::1]:7409' },
    });
  });

  it('refuses to listen on a non-loopback address without TLS', () => {
    const outside = { name: 'a', address: '10.0.0.5' };
    expect(problemsOf({ ...outside, insecure: true }).join()).toMatch(/address: must be a loopback address/);
    expect(problemsOf(outside)).toEqual([]);
  });

  it.each([
    [{ name: 'a', server: false, join: ['127.0.0.1:7400'], cell: { enabled: false } }, 'cell.enabled'],
    [{ name: 'a', server: false }, 'join'],
    [
      { name: 'a', server: false, join: ['127.0.0.1:7400'], etcdEndpoints: ['http://127.0.0.1:2379'] },
      'etcdEndpoints',
    ],
    [{ name: 'a', etcdEndpoints: ['http://10.0.0.5:2379'] }, 'etcdEndpoints'],
    [
      {
        name: 'a',
        etcdEndpoints: ['https://10.0.0.5:2379', 'http://127.0.0.1:2379'],
        etcdTls: { caFile: '/ca.pem' },
      },
      'etcdEndpoints',
    ],
    [{ name: 'a', etcdEndpoints: ['https://10.0.0.5:2379'] }, 'etcdTls'],
    [{ name: 'a', etcdEndpoints: ['http://127.0.0.1:2379'], etcdTls: { caFile: '/ca.pem' } }, 'etcdTls'],
    [
      {
        name: 'a',
        etcdEndpoints: ['https://10.0.0.5:2379'],
        etcdTls: { caFile: '/ca.pem', certFile: '/c.pem' },
      },
      'etcdTls',
    ],
  ])('rejects conflicting settings: %j', (input, field) => {
    expect(problemsOf(input).map((problem) => problem.split(':')[0])).toEqual([field]);
  });

  it.each([
    { name: 'a', etcdEndpoints: ['http://127.0.0.1:2379', 'http://localhost:2379', 'http://[::1]:2379'] },
    { name: 'a', etcdEndpoints: ['https://etcd.lan:2379'], etcdTls: { caFile: '/ca.pem' } },
    { name: 'a', insecure: true, etcdEndpoints: ['http://10.0.0.5:2379'] },
  ])('accepts an external etcd: %j', (input) => {
    expect(checkAgentConfig(input).ok).toBe(true);
  });
});
