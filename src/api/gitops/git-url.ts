/**
 * Parses the repository URLs that a server may connect to. Git supports many other forms, some of which run commands.
 */
import { SkepError } from '../../base/core/errors.ts';

export interface GitAddress {
  readonly kind: 'ssh' | 'https';
  /** The hostname or IP address, without brackets for IPv6. */
  readonly host: string;
  readonly port: number;
}

const host = String.raw`(?<host>[a-zA-Z\d][\w.-]*|\[[\da-fA-F:]+\])`;
const user = String.raw`\w[\w.-]*@`;
const port = String.raw`(?::(?<port>\d{1,5}))?`;
const path = String.raw`(?!-)(?:[\w.~+@/-]|%20)+`;

const forms = [
  ['https', `https://${host}${port}/${path}`],
  ['ssh', `ssh://(?:${user})?${host}${port}/${path}`],
  ['ssh', `(?:${user})?${host}:(?!//)${path}`],
] as const;

const refusals: readonly (readonly [RegExp, string])[] = [
  [/^-/, 'must not start with a dash'],
  [/^(file:|[./~])|^[^:]*$/i, 'is a local path, which is not supported'],
  [/^(http|git):\/\//i, 'is not encrypted, so anyone on the network could tamper with deployments'],
  [
    /^https:\/\/[^/]*@|^[\w+]+:\/\/[^/@]*:[^/@]*@/i,
    'must not contain credentials. Pass a token with --token-stdin',
  ],
];

/** Errors never include the URL, because it may contain a password. */
export function parseGitUrl(url: string): GitAddress {
  const refusal = refusals.find(([form]) => form.test(url))?.[1];
  for (const [kind, form] of refusal === undefined ? forms : []) {
    const found = new RegExp(`^${form}$`).exec(url)?.groups;
    const number = Number(found?.['port'] ?? (kind === 'ssh' ? 22 : 443));
    if (found?.['host'] !== undefined && number >= 1 && number <= 65_535)
      return { kind, host: found['host'].replace(/^\[|\]$/g, '').toLowerCase(), port: number };
  }
  throw new SkepError('InvalidRequest', `the repository URL ${refusal ?? 'has an unsupported format'}`, {
    field: 'url',
    hint: 'use git@HOST:PATH, ssh://git@HOST:PORT/PATH or https://HOST/PATH',
  });
}

/** Keys, tokens and host keys are valid only for the Git server they were provided for. */
export function isSameServer(url: string, other: string): boolean {
  const [a, b] = [parseGitUrl(url), parseGitUrl(other)];
  return a.kind === b.kind && a.host === b.host && a.port === b.port;
}
