/** Tests the crash details for a container that never became healthy, using Linux's socket table format. */
import { expect, test } from 'vitest';
import type { Container } from './container.ts';
import { parseListening, withFindings } from './start-findings.ts';

const header =
  '  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode';
const rest = '00000000:00000000 00:00000000 00000000     0        0 8140432 1 0000000000000000 100 0 0 10 0';
const row = (local: string, state: string): string => `   0: ${local} 00000000:0000 ${state} ${rest}`;

test('lists each listening socket once, sorted by port, and marks loopback addresses', () => {
  const v4 = [header, row('00000000:1F90', '0A'), row('0100007F:0BB8', '0A'), row('050011AC:1F90', '01')];
  const any = '00000000000000000000000000000000';
  const v6 = [header, row(`${any}:1F90`, '0A'), row(`${any.slice(0, -8)}01000000:0050`, '0A')];
  expect(parseListening(v4.join('\n'), v6.join('\n'))).toEqual(['[::1]:80', '127.0.0.1:3000', '8080']);
  expect(parseListening(`${header}\n`, '')).toEqual([]);
});

test('reports the process state and listening ports', () => {
  const container = { pid: 17, ipAddress: '172.17.0.5' } as Container;
  const told = (state: string, listens: string[]): string =>
    withFindings('never', container, { name: 'httpd', state, listens });
  expect(told('S', ['127.0.0.1:3000', '8080'])).toBe(
    'never; at 172.17.0.5 process 17 (httpd) waits, listening on 127.0.0.1:3000, 8080',
  );
  expect(told('T', [])).toBe(
    'never; at 172.17.0.5 process 17 (httpd) is stopped by a signal, not listening on any port',
  );
  expect(told('X', [])).toContain('(httpd) is in state X, not listening on any port');
  expect(withFindings('never', container, 'gone')).toBe(
    'never; the engine reports it as running, but process 17 does not exist',
  );
  expect(withFindings('never', container, undefined)).toBe('never');
});

test('an IPv4-mapped loopback address is not reachable from outside', () => {
  const table = 'header\n 0: 0000000000000000FFFF00000100007F:1F90 0:0000 0A';
  expect(parseListening(table)).toEqual(['127.0.0.1:8080']);
});
