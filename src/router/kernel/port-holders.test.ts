import { connect, createServer } from 'node:net';
import { expect, test } from 'vitest';
import { freePorts } from '../../../test/kit/ports.ts';
import type { HeldPort } from '../held-ports.ts';
import { ownListeners, portOfUnit, socketUnitArguments, unitOf } from './port-holders.ts';

const web: HeldPort = {
  port: 8080,
  protocol: 'tcp',
  hostOnly: false,
  service: { address: '198.19.1.1', port: 80 },
};

test('a unit name encodes its port and target service', () => {
  for (const port of [web, { ...web, protocol: 'udp', hostOnly: true } as const]) {
    expect(portOfUnit(`${unitOf(port)}.socket`)).toEqual(port);
  }
  expect(portOfUnit('ssh.socket')).toBeUndefined();
});

test('a socket unit listens only on loopback', () => {
  expect(socketUnitArguments(web, true)).toContain('--socket-property=BindToDevice=lo');
  const only = socketUnitArguments({ ...web, hostOnly: true }, true);
  expect(only).toContain('--socket-property=ListenStream=127.0.0.1:8080');
});

test('a socket unit listens at ::1 only if the host has it', () => {
  const has = (hasIpv6: boolean) => socketUnitArguments(web, hasIpv6).join().includes('[::1]');
  expect([has(true), has(false)]).toEqual([true, false]);
});

test('without systemd, holds the port exclusively and forwards localhost to the service', async () => {
  const [port, servicePort] = (await freePorts(2, ['127.0.0.1'])) as [number, number];
  const service = createServer((client) => client.end('hello'));
  await new Promise<void>((resolve) => service.listen(servicePort, '127.0.0.1', resolve));
  const stop = new AbortController();
  const holder = ownListeners(stop.signal);
  const wanted: HeldPort = { ...web, port, service: { address: '127.0.0.1', port: servicePort } };
  await holder.hold(wanted, { signal: stop.signal });
  const answer = await new Promise<string>((resolve, reject) => {
    let text = '';
    const client = connect(port, '127.0.0.1');
    client.on('data', (data) => {
      text += String(data);
    });
    client.on('error', reject).on('end', () => resolve(text));
  });
  expect(answer).toBe('hello');
  await expect(holder.hold(wanted, { signal: stop.signal })).rejects.toThrow('EADDRINUSE');
  stop.abort();
  service.close();
});
