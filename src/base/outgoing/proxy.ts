/**
 * Which proxy a request takes. Node's own reading of NO_PROXY knows no ranges and no subdomains, and sends loopback to
 * the proxy. These rules follow Docker, lego and restic, so one value is right for all of them.
 */
import { isLoopback, splitPort } from '../../model/address.ts';
import { isInRange, isIp } from '../../model/ip.ts';
import { ProxyError } from './core/proxy-error.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

/** Without the brackets of an IPv6 address. */
export const bareHost = ({ hostname }: URL): string => hostname.replace(/^\[|\]$/g, '');

/** What a program such as git, lego or restic needs to take the same way. */
export const proxyVariables = (environment: Environment): Record<string, string> =>
  Object.fromEntries(
    Object.entries(environment).flatMap(([name, value]) =>
      /^(https?|no)_proxy$/i.test(name) && value ? [[name, value]] : [],
    ),
  );

/** Undefined: connect directly. Throws a `ProxyError` for a wrong value, so that no request goes around the proxy. */
export function chooseProxy(url: URL, environment: Environment): URL | undefined {
  const read = (name: string) => environment[name.toLowerCase()] || environment[name] || '';
  const name = url.protocol === 'https:' ? 'HTTPS_PROXY' : 'HTTP_PROXY';
  const value = read(name).trim();
  if (value === '' || isExempt(url, read('NO_PROXY'))) return undefined;
  const proxy = URL.parse(value.includes('://') ? value : `http://${value}`);
  if (proxy !== null && isUsable(proxy)) return proxy;
  // The value may hold a password.
  throw new ProxyError(
    `${name} in the agent's environment is not valid: use http://HOST:PORT or http://USER:PASSWORD@HOST:PORT`,
  );
}

/** A path or a lone `%` is the sign of a password that is not encoded. */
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
