/**
 * Detects undeclared ports that services connect to. Compose opens all ports between services, but Skep opens only
 * listed ones.
 */
import type { Service } from '../read/project.ts';
import { distinct } from './location.ts';

const schemePorts = new Map(
  Object.entries({
    http: 80,
    ws: 80,
    https: 443,
    wss: 443,
    postgres: 5432,
    postgresql: 5432,
    mysql: 3306,
    mariadb: 3306,
    redis: 6379,
    mongodb: 27017,
    amqp: 5672,
    nats: 4222,
    mqtt: 1883,
    smtp: 25,
    ldap: 389,
  }),
);

const host = '(?<host>\\w[\\w.-]{0,127})';
const port = '(?<port>\\d{1,5})(?![\\w.])';
const forms = [
  // In `postgres://db:1234@host` the number is a password.
  `(?<![\\w.-])${host}:(?<port>\\d{1,5})(?!\\w|\\.\\d|[^\\s/,;@]{0,256}@)`,
  `(?<![a-z])(?<scheme>[a-z]{2,12})(?:\\+\\w{1,20})?://(?:[^\\s/@]{0,512}@)?${host}(?![\\w.:@-])`,
  // `-h db -p 5432`, `host=db port=5432`, and the same on neighbouring lines of a file.
  `(?:(?<!\\S)-h|host(?:name)?|server)["']?[\\s=:]{1,9}["']?${host}[\\s\\S]{1,80}?(?:(?<!\\S)-p|port)["']?[\\s=:]{0,9}["']?${port}`,
  `\\b(?:nc|ncat|telnet|cache_peer|wait-for[\\w.-]{0,9})(?: +-\\w+(?: \\d+)?){0,4} +${host} +${port}`,
  `/dev/tcp/${host}/${port}`,
  `(?<udp>udp4?://|/dev/udp/)${host}[:/]${port}`,
].map((form) => new RegExp(form, 'gi'));

interface Dial {
  /** Lowercase. */
  readonly host: string;
  readonly port: number;
  /** Defaults to TCP. */
  readonly protocol?: 'udp';
}

/** Returns the strings in which a service may refer to another service. */
export function textsOf({ environment = {}, command = [], entrypoint = [], healthcheck }: Service): string[] {
  const lines = [[...entrypoint, ...command], healthcheck?.test ?? []].map((words) => words.join(' '));
  return [...Object.values(environment).map((value) => value ?? ''), ...lines];
}

const valid = (dials: readonly Dial[]): Dial[] =>
  distinct(
    dials
      .filter((one) => one.port >= 1 && one.port <= 65_535)
      .map((one) => ({ ...one, host: one.host.toLowerCase() })),
  );

/**
 * With `resolver`, nginx needs a variable: `set $up api; proxy_pass http://$up:9000`. Substitutes the most recent
 * `set`.
 */
function withNginxVariables(text: string): string {
  const values = new Map<string, string>();
  return text.replace(
    /\bset\s{1,9}\$(\w{1,64})\s{1,9}["']?([\w.-]{1,128})["']?;|\$\{?(\w{1,64})\}?/g,
    (found, name: string, value: string, used: string | undefined) => {
      if (used !== undefined) return values.get(used) ?? found;
      values.set(name, value);
      return found;
    },
  );
}

/** Finds the host and port pairs in a text, and dotted words such as `tasks.db`. */
export function scan(text: string): { readonly dials: Dial[]; readonly dotted: ReadonlySet<string> } {
  const filled = withNginxVariables(text);
  const dials = forms.flatMap((form) =>
    [...filled.matchAll(form)].map(({ groups = {} }) => ({
      host: groups['host'] ?? '',
      port: Number(groups['port'] ?? schemePorts.get(groups['scheme']?.toLowerCase() ?? '')),
      ...(groups['udp'] !== undefined && { protocol: 'udp' as const }),
    })),
  );
  const words = text.toLowerCase().split(/[^\w.-]+/);
  return { dials: valid(dials), dotted: new Set(words.filter((word) => word.includes('.'))) };
}

/** Finds variable pairs such as `DB_HOST=db` and `DB_PORT=5432`. */
export function dialsInPairs({ environment = {} }: Service): Dial[] {
  const byName = new Map(
    Object.entries(environment).map(([name, value]) => [name.toUpperCase(), value ?? '']),
  );
  const dials = [...byName].map(([name, host]) => {
    const twin = name.replace(/(HOST_?NAME|HOSTS?|SERVER|ADDRESS|ADDR)(?!.*(HOST|SERVER|ADDR))/, 'PORT');
    const values = [twin, `${twin}_NUMBER`, `${name}_PORT`].map((one) => byName.get(one) ?? '');
    return { host, port: Number(values.find((value) => /^\d+$/.test(value))) };
  });
  return valid(dials);
}
