/** Parses log sink URLs. A URL may contain a token or password, so errors never include it. */
import { SkepError } from '../../base/core/errors.ts';
import type { Sink } from '../../model/sink.ts';
import { type Login, loginOf, readUrl } from '../alerts/channel-url.ts';

export interface SinkAddress extends Pick<Sink, 'kind' | 'shown'> {
  readonly isTls: boolean;
  /** The hostname or IP address, without brackets for IPv6. */
  readonly host: string;
  readonly port: number;
  /** The path of Loki's push API, including the query string. */
  readonly path: string;
  readonly login: Login | undefined;
}

const schemes: Readonly<Record<string, Pick<SinkAddress, 'kind' | 'isTls' | 'port'>>> = {
  syslog: { kind: 'syslog', isTls: false, port: 514 },
  'syslog-tls': { kind: 'syslog', isTls: true, port: 6514 },
  http: { kind: 'loki', isTls: false, port: 80 },
  https: { kind: 'loki', isTls: true, port: 443 },
};

const pushPath = '/loki/api/v1/push';

const refusal = (message: string, hint: string, field = 'url'): SkepError =>
  new SkepError('InvalidRequest', message, { field, hint });

interface Options {
  readonly tenant?: string | undefined;
  readonly ca?: string | undefined;
}

/** Parses a sink URL. Throws `InvalidRequest` if logs could never be delivered to it. */
export function parseSinkUrl(text: string, { tenant, ca }: Options = {}): SinkAddress {
  const [, name = ''] = /^([a-z+-]+):\/\//.exec(text.slice(0, 20).toLowerCase()) ?? [];
  if (name.includes('udp')) {
    throw refusal(
      'syslog over UDP is not supported, because it can silently drop logs',
      'use TCP: syslog://HOST:PORT',
    );
  }
  const scheme = Object.hasOwn(schemes, name) ? schemes[name] : undefined;
  if (scheme === undefined) {
    throw refusal(
      'the URL must start with syslog:// or syslog-tls://, or with https:// or http:// for Loki',
      'for examples, run: skep sink add --help',
    );
  }
  const url = readUrl(text);
  const login = loginOf(url);
  const hasMore = url.pathname.length > 1 || url.search !== '';
  if (url.port === '0')
    throw refusal('the port must not be 0', 'specify the port that the log server listens on');
  if (ca !== undefined && !scheme.isTls) {
    throw refusal('a CA can only be used with TLS', 'use syslog-tls:// or https://, or remove --ca', 'ca');
  }
  if (scheme.kind === 'syslog' && (login !== undefined || hasMore)) {
    throw refusal('a syslog URL cannot include credentials or a path', `use the format ${name}://HOST:PORT`);
  }
  if (scheme.kind === 'syslog' && tenant !== undefined) {
    throw refusal('tenants are only supported for Loki', 'remove --tenant', 'tenant');
  }
  const base = url.pathname.replace(/\/$/, '');
  return {
    ...scheme,
    ...(url.port !== '' && { port: Number(url.port) }),
    shown: `${name}://${url.host}${hasMore ? '/...' : ''}`,
    host: url.hostname.replace(/^\[|\]$/g, ''),
    path: (base.endsWith('/push') ? base : base + pushPath) + url.search,
    login,
  };
}
