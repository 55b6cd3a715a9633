/**
 * Disables and enables ports in a previous agent's config. After a reboot, another program may have taken one, and no
 * server may be available to send the routes.
 */
import type { ProxyConfig } from './haproxy.ts';

const frontend = /^frontend port-(\d+)\n(?: {2}disabled\n)?/gm;
const description = /^ {2}description ([\da-f]+)\S*$/m;
const closedSign = '-closed';

export const portsIn = (text: string): number[] =>
  [...text.matchAll(frontend)].map(([, port]) => Number(port));

export const hasMark = (text: string): boolean => description.test(text);

export const hasClosedPorts = (mark: string): boolean => mark.includes(closedSign);

/** Returns the same config with exactly these ports disabled. */
export function withClosedPorts(text: string, ports: readonly number[]): Pick<ProxyConfig, 'text' | 'mark'> {
  const whole = description.exec(text)?.[1] ?? '';
  const mark = ports.length === 0 ? whole : `${whole}${closedSign}-${ports.join('-')}`;
  const closed = text.replace(
    frontend,
    (_title, port: string) => `frontend port-${port}\n${ports.includes(Number(port)) ? '  disabled\n' : ''}`,
  );
  return { text: closed.replace(description, `  description ${mark}`), mark };
}
