/** Addresses of hosts with a port. Those of IPv6 stand in brackets, as in a URL. ip.ts checks addresses. */

/** `10.0.0.1:7400`, `[fd00::1]:7400`. */
export function withPort(host: string, port: number | string): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Takes apart what `withPort` made. The host may also be a name. Undefined: it is something else. */
export function splitPort(text: string): { readonly host: string; readonly port: number } | undefined {
  const [, ipv6, other, port] = /^(?:\[([\da-fA-F:]+)\]|([a-zA-Z\d.-]+)):(\d{1,5})$/.exec(text) ?? [];
  const host = ipv6 ?? other;
  return host === undefined ? undefined : { host, port: Number(port) };
}

/** Only this machine can reach it. */
export const isLoopback = (address: string): boolean => address.startsWith('127.') || address === '::1';

/** The address that commands print for the ports of a cell or an instance. */
export const outerOf = (of: {
  readonly address: string;
  readonly outerAddress?: string | undefined;
}): string => of.outerAddress ?? of.address;
