/** Parses the health check syntax of `--check` and `--ready`. */
import { parseDurationMs, parseWhole, wrongValue } from '../core/quantity.ts';

type Target =
  | { readonly kind: 'tcp'; readonly port: number }
  | { readonly kind: 'http'; readonly port: number; readonly path: string }
  | { readonly kind: 'command'; readonly args: string[] };

interface Options {
  timeoutMs?: number;
  intervalMs?: number;
  failures?: number;
  host?: string;
  statuses?: string[];
}

export type CheckInput = Target & Readonly<Options>;

const expected = 'a check such as tcp:8080, http:8080/ping or cmd:"test -f /ready"';
const expectedOptions =
  'timeout=5s, every=10s or failures=5 (HTTP checks also accept host=NAME and status=200-399)';

/** Parses `KIND[,timeout=5s][,every=10s][,failures=5]:TARGET`. Throws `InvalidRequest` with an example of each kind. */
export function parseCheck(what: string, text: string): CheckInput {
  const [, kind, options = '', rest] = /^(tcp|http|cmd)((?:,[^,:]*)*):(.+)$/s.exec(text) ?? [];
  if (kind === undefined || rest === undefined) throw wrongValue(what, text, expected);
  return { ...parseTarget(what, kind, rest), ...parseOptions(what, kind, options) };
}

function parseTarget(what: string, kind: string, text: string): Target {
  if (kind === 'cmd') return { kind: 'command', args: ['sh', '-c', text] };
  if (kind === 'tcp') return { kind: 'tcp', port: parsePort(what, text) };
  if (text.startsWith('//')) throw wrongValue(what, `http:${text}`, `a valid check: ${withoutHost(text)}`);
  const slash = text.indexOf('/');
  const port = parsePort(what, slash < 0 ? text : text.slice(0, slash));
  return { kind: 'http', port, path: slash < 0 ? '/' : text.slice(slash) };
}

function parseOptions(what: string, kind: string, text: string): Options {
  const options: Options = {};
  for (const part of text.split(',').slice(1)) {
    const [, name, value = ''] = /^(timeout|every|failures|host|status)=(.+)$/.exec(part) ?? [];
    if (name === 'timeout') options.timeoutMs = parseDurationMs(`${what} timeout`, value);
    else if (name === 'every') options.intervalMs = parseDurationMs(`${what} every`, value);
    else if (name === 'failures') options.failures = parseWhole(`${what} failures`, value, 1, 100);
    else if (name === 'host' && kind === 'http') options.host = value;
    else if (name === 'status' && kind === 'http') options.statuses = [...(options.statuses ?? []), value];
    else throw wrongValue(what, part, expectedOptions);
  }
  return options;
}

/** Suggests the equivalent check for a pasted URL. */
function withoutHost(url: string): string {
  const [, port = '80', path = '/'] = /^\/\/[^/]*?(?::(\d+))?(\/.*)?$/s.exec(url) ?? [];
  return `use http:${port}${path} without a hostname, because checks always connect to the instance`;
}

function parsePort(what: string, text: string): number {
  if (!/^\d+$/.test(text)) throw wrongValue(`${what} port`, text, 'a port, as in tcp:8080 or http:8080/ping');
  return parseWhole(`${what} port`, text, 1, 65_535);
}
