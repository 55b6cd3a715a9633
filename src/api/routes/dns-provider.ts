/** A DNS provider of lego: what an admin may set, and what viewers may read of lego's complaints. */
import { z } from 'zod';
import { refusalText } from './acme-text.ts';

export const dnsProviderSchema = z.strictObject({
  /** Its code in `lego dnshelp`. */
  name: z.string().regex(/^[a-z0-9][a-z0-9-]{0,39}$/, "must be a provider code listed by 'lego dnshelp'"),
  /** As `lego dnshelp -c NAME` lists them. Skep keeps them encrypted, and no answer has them. */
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
  /** `false`: lego does not ask the name servers of the zone whether they have the record. */
  waits: z.boolean().default(true),
});
export type DnsProvider = Readonly<z.infer<typeof dnsProviderSchema>>;

const namesFile =
  /_(FILE|PATH|DIR|LOCATION|PROFILE|CA_CERTIFICATE|LOAD_CONFIG|APPLICATION_CREDENTIALS)$|EDGERC/i;
const steers = /^(LD_|LEGO_|SSL_|GO(DEBUG|TRACEBACK)$|(PATH|HOME|TMPDIR)$)|_PROXY$/i;

/** Why Skep gives lego no such provider. lego runs as root on a server, and the API must not lead to that right. */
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

/** No list of harmful variables is complete, so a variable must also stand in lego's help for its provider. */
export function unknownVariable({ name, variables }: DnsProvider, help: string): string | undefined {
  const known = new Set(help.match(/\b[A-Z][A-Z0-9]*_\w+/g));
  const at = variables.findIndex((variable) => !known.has(variable.name));
  const unknown = variables[at];
  return unknown && `${called(unknown.name, at)} is not listed by 'lego dnshelp -c ${name}'`;
}

/** A pasted token that ends with "=" looks like a name. */
const called = (name: string, at: number): string =>
  /^[A-Z0-9]+_[A-Z0-9_]+$/.test(name) ? name : `variable ${at + 1}`;

/** lego's last complaint in one line, without the values of the variables. */
export function legoComplaint(output: string, provider: DnsProvider, status: number): string {
  // A complaint continues in lines without a time.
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

/** lego asks a name server for the zone and for its record, also when it need not wait for that. */
const ofResolver =
  /:53\b|could not (find|determine) .*(zone|start of authority|authoritative)|time limit exceeded/i;

const hidden = '(hidden)';

/** Providers repeat their requests in errors, and so a token may come back escaped, in a URL or as base64. */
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
