import { expect, test } from 'vitest';
import { isInSwarm, steadyMb, takenBesideSwarm } from './swarm.ts';

test('steadyMb rounds up and ignores small decreases', () => {
  let last = 0;
  const metrics = [1, 130, 120, 135, 125, 60, 2_000, 1_850, 1_000, 0].map((mb) => {
    last = steadyMb(mb * 2 ** 20, last);
    return last;
  });
  expect(metrics).toEqual([64, 192, 192, 192, 192, 64, 2_048, 2_048, 1_024, 0]);
});

test('active, locked and pending nodes are in a Swarm, and others are not', () => {
  const states = ['active', 'locked', 'pending', 'inactive', '', undefined];
  expect(states.filter(isInSwarm)).toEqual(['active', 'locked', 'pending']);
});

test('attributes Swarm ports to their service, and other ports to their program', () => {
  const tcp = (port: number) => ({ port, protocol: 'tcp' as const });
  const swarm = [
    { ...tcp(80), service: 'web' },
    { port: 53, protocol: 'udp', service: 'dns' },
  ];
  const taken = [
    { ...tcp(80), program: 'dockerd' },
    { ...tcp(22), program: 'sshd' },
  ];
  expect(takenBesideSwarm([80, 53, 22].map(tcp), swarm, { taken }).taken).toEqual([
    { ...tcp(80), program: 'the Swarm service web', isSwarm: true },
    { ...tcp(22), program: 'sshd' },
  ]);
});
