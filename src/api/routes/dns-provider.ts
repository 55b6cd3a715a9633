/** Validates lego DNS provider settings, and redacts lego's errors for viewers. */
import { z } from 'zod';
import { refusalText } from './acme-text.ts';

export const dnsProviderSchema = z.strictObject({
  /** The provider code, as listed by `lego dnshelp`. */
  name: z.string().regex(/^[a-z0-9][a-z0-9-]{0,39}$/, "must be a provider code listed by 'lego dnshelp'"),
  /** The variables listed by `lego dnshelp -c NAME`. They are stored encrypted and never returned. */
  variables: z
    .array(
      z.strictObject({
        name: z.string().regex(/^[A-Za-z_]\w{0,99}$/, 'must be the name of an environment variable'),
        value: z
          .string()
          .max(16_384)
          .regex(/^[^\0]+$/, 'must not be empty or contain NUL characters'),
      }),
    )
    .min(1)
    .max(32),
  /** Set to `false` to skip lego's DNS propagation check. */
  waits: z.boolean().default(true),
});
export type DnsProvider = Readonly<z.infer<typeof dnsProviderSchema>>;

const namesFile =
  /_(FILE|PATH|DIR|LOCATION|PROFILE|CA_CERTIFICATE|LOAD_CONFIG|APPLICATION_CREDENTIALS)$|EDGERC/i;
const steers = /^(LD_|LEGO_|SSL_|GO(DEBUG|TRACEBACK)$|(PATH|HOME|TMPDIR)$)|_PROXY$/i;

/**
 * Returns why the provider is not allowed. lego runs as root on a server, so its settings must not give API users root
 * access.
 */
export function providerProblem({ name, variables }: DnsProvider): string | undefined {
  if (name === 'exec')
    return 'the exec provider is not supported. To run a custom command, set acme.dnsCommand in agent.yaml';
  if (name === 'manual')
    return 'the manual provider cannot renew certificates automatically. Specify your DNS provider';
  const names = variables.map((variable) => variable.name);
  for (const [at, one] of names.entries()) {
    if (steers.test(one)) return `${one} configures lego itself. Only provider variables are allowed`;
    if (namesFile.test(one))
      return `${one} would make lego read a file on the server. Specify the value directly`;
    if (names.indexOf(one) < at) return `${called(one, at)} is set more than once. Remove the duplicate`;
  }
  return undefined;
}

/** No denylist is complete, so each variable must also appear in lego's help for the provider. */
export function unknownVariable({ name, variables }: DnsProvider, help: string): string | undefined {
  const known = new Set(help.match(/\b[A-Z][A-Z0-9]*_\w+/g));
  const at = variables.findIndex((variable) => !known.has(variable.name));
  const unknown = variables[at];
  return unknown && `${called(unknown.name, at)} is not listed by 'lego dnshelp -c ${name}'`;
}

/** Refers to unusual names by position, because a pasted token ending in "=" parses as a name. */
const called = (name: string, at: number): string =>
  /^[A-Z0-9]+_[A-Z0-9_]+$/.test(name) ? name : `variable ${at + 1}`;

/** Returns lego's last error as one line, with variable values redacted. */
export function legoComplaint(output: string, provider: DnsProvider, status: number): string {
  // An entry continues on lines without a timestamp.
  const entries = withoutValues(output, provider).split(/^(?:time=)?\d{4}[/-]\d\d[/-]\d\d[ T]\S+ /m);
  const said = (entries.at(-1) ?? '').replace(/\\[nt]|\s+/g, ' ').trim();
  if (said.includes('unrecognized DNS provider'))
    return `this build of lego does not include the ${provider.name} provider. Debian omits some providers, so install a release from github.com/go-acme/lego in /usr/local/bin`;
  const [, type, detail] = /(urn:ietf:params:acme:error:\w+) :: (.*)/.exec(said) ?? [];
  if (type !== undefined) return refusalText({ type, detail }, true);
  const reason = said.replace(/^.*had a problem: *(\[\S+\] )*/, '');
  const hint = ofResolver.test(reason)
    ? ". If this host's DNS servers cannot resolve the zone, set acme.nameServers in agent.yaml"
    : '';
  return `lego failed with provider ${provider.name}: ${reason.slice(0, hint === '' ? 500 : 400) || `status ${status}`}${hint}`;
}

/** lego queries a name server for the zone and its record even when the propagation check is off. */
const ofResolver =
  /:53\b|could not (find|determine) .*(zone|start of authority|authoritative)|time limit exceeded/i;

const hidden = '(hidden)';

/** Providers echo requests in errors, so a token may appear escaped, in a URL or as base64. */
function withoutValues(output: string, { variables }: DnsProvider): string {
  const values = variables
    .filter(({ name }) => !/_(TTL|TIMEOUT|INTERVAL)$/.test(name))
    .flatMap(({ value }) => {
      const escaped = encodeURIComponent(value.toWellFormed()).replaceAll('%20', '+');
      return [value, escaped, JSON.stringify(value).slice(1, -1), ...(value.match(/[A-Za-z0-9]{8,}/g) ?? [])];
    })
    .sort((a, b) => b.length - a.length);
  return values
    .reduce((text, value) => text.replaceAll(value, '\0'), output)
    .replace(/\?[\w.-]+=[^\s"]*/g, '?\0')
    .replace(/\b(Basic|Bearer) [\w+/=.-]+|[A-Za-z0-9+_=]{32,}/g, '\0')
    .replace(/\0+/g, hidden);
}
