/** Traefik's rules, as the hosts and paths that they match. */
import { anyHost, coversPath, routeHostSchema, routeShape } from '../../model/route.ts';

/** An absent field matches everything. */
export interface Match {
  readonly host?: string;
  /** In route path syntax. */
  readonly path?: string;
  /** Traefik v1 can strip the path as part of the rule. */
  readonly strips?: boolean;
}

/** `isMalformed` means Traefik would reject the rule too. Otherwise it is valid but has no route equivalent. */
export class RuleProblem extends Error {
  readonly isMalformed: boolean;

  constructor(message: string, isMalformed = false) {
    super(message);
    this.isMalformed = isMalformed;
  }
}

const maxMatches = 200;
const maxLength = 8_192;

// `URL` is pure, but core modules are compiled without Node's global types.
declare const URL: { parse(text: string): { readonly hostname: string } | null };

/** Converts a hostname to the Punycode that browsers send: `büro.test` becomes `xn--bro-hoa.test`. */
export function asciiHost(text: string): string {
  const isForeign = text.length <= 253 && /[^\0-~]/.test(text) && !/[/\\:@?#%\s]/.test(text);
  return ((isForeign && URL.parse(`http://${text}`)?.hostname) || text).toLowerCase().replace(/\.$/, '');
}

function hostOf(text: string): Match {
  const host = asciiHost(text);
  if (host === anyHost || routeHostSchema.safeParse(host).success) return { host };
  throw new RuleProblem(`${JSON.stringify(text.slice(0, 80))} is not a valid hostname`, true);
}

const anyName = /^(\.[+*]|\{\w+:\.[+*]\})$/;
const anyLabel = /^(\{\w+(:(\.[+*]|\[[^\]]+\][+*]))?\}|\(?(\.[+*]|\[[^\]]+\][+*])\)?)(?=\\?\.)/;

/** Supports only patterns for any host, a single host or a wildcard first label. */
function hostPatternOf(text: string): Match {
  const pattern = text.replace(/^\^|\$$/g, '');
  if (anyName.test(pattern)) return { host: anyHost };
  const host = asciiHost(pattern.replace(anyLabel, '*').replaceAll('\\.', '.'));
  if (routeHostSchema.safeParse(host).success && host.includes('.')) return { host };
  throw new RuleProblem(
    'routes match a hostname or a wildcard such as *.example.com, not a regular expression',
  );
}

function pathOf(text: string, isExact: boolean): Match {
  if (!text.startsWith('/')) throw new RuleProblem('a path must start with /', true);
  const path = isExact ? `${text}$` : text.endsWith('/') ? text.slice(0, -1) : `${text}*`;
  if (routeShape.path.safeParse(path).success && !/[*$]/.test(text)) return { path };
  throw new RuleProblem('route paths may contain only letters, digits and . _ ~ @ + -, not patterns');
}

const matchers = new Map<string, (value: string) => Match>([
  ['host', hostOf],
  ['hostheader', hostOf],
  ['hostsni', hostOf],
  ['hostregexp', hostPatternOf],
  ['hostsniregexp', hostPatternOf],
  ['path', (value) => pathOf(value, true)],
  ['pathprefix', (value) => pathOf(value, false)],
  ['pathstrip', (value) => ({ ...pathOf(value, true), strips: true })],
  ['pathprefixstrip', (value) => ({ ...pathOf(value, false), strips: true })],
]);

function matchesOf(name: string, values: readonly string[]): Match[] {
  const matcher = matchers.get(name.toLowerCase());
  if (matcher) return values.map((value) => matcher(value));
  const isKnown =
    /^(method|headers?(regexp)?|query(regexp)?|clientip|alpn|path\w*regexp?|addprefix|replacepath\w*)$/i.test(
      name,
    );
  throw new RuleProblem(
    isKnown
      ? `routes match on host and path, not on ${name}`
      : `unknown Traefik matcher ${name.slice(0, 40)}`,
    !isKnown,
  );
}

export const coversHost = (outer: string, inner: string): boolean =>
  outer === inner || outer === anyHost || outer === inner.replace(/^[^.]+\./, '*.');

/** Returns the narrower of the two, or null if they are disjoint. */
function narrower(
  a: string | undefined,
  b: string | undefined,
  covers: typeof coversPath,
): string | undefined | null {
  if (a === undefined || b === undefined) return a ?? b;
  return covers(a, b) ? b : covers(b, a) ? a : null;
}

function both(left: readonly Match[], right: readonly Match[]): Match[] {
  if (left.length * right.length > maxMatches)
    throw new RuleProblem(`it would create more than ${maxMatches} routes`);
  return left.flatMap((a) =>
    right.flatMap((b) => {
      const [host, path] = [narrower(a.host, b.host, coversHost), narrower(a.path, b.path, coversPath)];
      if (host === null || path === null) return [];
      return { ...a, ...b, ...(host !== undefined && { host }), ...(path !== undefined && { path }) };
    }),
  );
}

function refuseLong(rule: string): void {
  if (rule.length > maxLength) throw new RuleProblem(`it is longer than ${maxLength} characters`, true);
}

/** Parses a Traefik v1 rule, such as `Host:a,b;PathPrefix:/x`. */
export function parseOldRule(rule: string): Match[] {
  refuseLong(rule);
  let matches: Match[] = [{}];
  for (const part of rule.split(';').filter((one) => one.trim() !== '')) {
    const [, name, values] = /^\s*(\w+)\s*:(.+)$/s.exec(part) ?? [];
    if (name === undefined || values === undefined)
      throw new RuleProblem('use the format Host:example.com;PathPrefix:/api', true);
    matches = both(
      matches,
      matchesOf(
        name,
        values.split(',').map((value) => value.trim()),
      ),
    );
  }
  return matches;
}

/** Parses a Traefik v2 or v3 rule. */
export function parseRule(rule: string): Match[] {
  refuseLong(rule);
  const tokens: string[] = rule.match(/`[^`]*`|"(?:[^"\\]|\\.)*"|\w+|&&|\|\||\S/g) ?? [];
  const malformed = (why: string): RuleProblem =>
    new RuleProblem(`${why}. Use the format Host(\`example.com\`) && PathPrefix(\`/api\`)`, true);
  if (tokens.includes('`')) throw malformed('a backtick is missing');
  if (tokens.filter((token) => token === '(').length > 2 * maxMatches)
    throw malformed('too many parentheses');
  const take = (token: string): boolean => tokens[0] === token && tokens.shift() !== undefined;
  const value = (): string => {
    const token = tokens.shift() ?? '';
    if (!/^[`"]./s.test(token)) throw malformed('values must be enclosed in backticks');
    return token.startsWith('`') ? token.slice(1, -1) : token.slice(1, -1).replaceAll('\\\\', '\\');
  };
  const closed = (matches: () => Match[]): Match[] => {
    if (!take(')')) throw malformed('unclosed parenthesis');
    return matches();
  };
  const single = (): Match[] => {
    if (take('!')) throw new RuleProblem('routes do not support negation with "!"');
    if (take('(')) {
      const inner = any();
      return closed(() => inner);
    }
    const name = tokens.shift() ?? '';
    if (!/^\w/.test(name) || !take('(')) throw malformed('expected a matcher such as Host(…)');
    const values = [value()];
    while (take(',')) values.push(value());
    return closed(() => matchesOf(name, values));
  };
  const all = (): Match[] => {
    let matches = single();
    while (take('&&')) matches = both(matches, single());
    return matches;
  };
  const any = (): Match[] => {
    const matches = all();
    while (take('||')) matches.push(...all());
    return matches;
  };
  const matches = any();
  if (tokens.length > 0) throw malformed('expected && or ||');
  return matches;
}
