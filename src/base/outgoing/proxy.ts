/**
 * Chooses the proxy for a request. Node's NO_PROXY handling lacks ranges and subdomains, and proxies loopback
 * addresses. These rules match Docker, lego and restic, so one value works for all of them.
 */
import { isLoopback, splitPort } from '../../model/address.ts';
import { isInRange, isIp } from '../../model/ip.ts';
import { ProxyError } from './core/proxy-error.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

/** Returns the hostname without the brackets around an IPv6 address. */
export const bareHost = ({ hostname }: URL): string => hostname.replace(/^\[|\]$/g, '');

/** The environment variables that make git, lego or restic use the same proxy. */
export const proxyVariables = (environment: Environment): Record<string, string> =>
  Object.fromEntries(
    Object.entries(environment).flatMap(([name, value]) =>
      /^(https?|no)_proxy$/i.test(name) && value ? [[name, value]] : [],
    ),
  );

/**
 * Returns undefined for a direct connection. Throws `ProxyError` for an invalid value, so that requests never bypass
 * the proxy by accident.
 */
export function chooseProxy(url: URL, environment: Environment): URL | undefined {
  const read = (name: string) => environment[name.toLowerCase()] || environment[name] || '';
  const name = url.protocol === 'https:' ? 'HTTPS_PROXY' : 'HTTP_PROXY';
  const value = read(name).trim();
  if (value === '' || isExempt(url, read('NO_PROXY'))) return undefined;
  const proxy = URL.parse(value.includes('://') ? value : `http://${value}`);
  if (proxy !== null && isUsable(proxy)) return proxy;
  // Omit the value, which may contain a password.
  throw new ProxyError(
    `${name} in the agent's environment is not valid: use http://HOST:PORT or http://USER:PASSWORD@HOST:PORT`,
  );
}

/** A path or a lone `%` indicates an unencoded password. */
const isUsable = ({ protocol, pathname, search, hash, href }: URL): boolean =>
  /^https?:$/.test(protocol) && pathname + search + hash === '/' && !/%(?![\da-f]{2})/i.test(href);

function isExempt(url: URL, list: string): boolean {
  const host = bareHost(url).replace(/\.$/, '');
  if (isIp(host) ? isLoopback(host) : /(^|\.)localhost$/.test(host)) return true;
  const port = Number(url.port) || (url.protocol === 'https:' ? 443 : 80);
  return (list.toLowerCase().match(/[^\s,]+/g) ?? []).some((entry) => {
    const named = splitPort(entry.replace(/^\*\./, '.')) ?? { host: entry, port };
    return entry === '*' || (named.port === port && covers(named.host, host));
  });
}

function covers(entry: string, host: string): boolean {
  if (isIp(host)) return isInRange(host, entry.replace(/^\[|\]$/g, ''));
  const domain = entry.replace(/^\*?\./, '');
  return host === domain || host.endsWith(`.${domain}`);
}
