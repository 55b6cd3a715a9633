/** Formats and parses `host:port`. IPv6 addresses are bracketed, as in a URL. See ip.ts for address validation. */

/** Joins a host and port, such as `10.0.0.1:7400` or `[fd00::1]:7400`. */
export function withPort(host: string, port: number | string): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** The inverse of `withPort`. Also accepts hostnames. Returns undefined for any other format. */
export function splitPort(text: string): { readonly host: string; readonly port: number } | undefined {
  const [, ipv6, other, port] = /^(?:\[([\da-fA-F:]+)\]|([a-zA-Z\d.-]+)):(\d{1,5})$/.exec(text) ?? [];
  const host = ipv6 ?? other;
  return host === undefined ? undefined : { host, port: Number(port) };
}

export const isLoopback = (address: string): boolean => address.startsWith('127.') || address === '::1';

/** The address that commands print for the ports of a cell or an instance. */
export const outerOf = (of: {
  readonly address: string;
  readonly outerAddress?: string | undefined;
}): string => of.outerAddress ?? of.address;
