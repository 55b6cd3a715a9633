/** Makes lines in JSON or logfmt readable: their level, message and error, followed by the other fields. */
import { parseJson } from '../../../base/core/read-json.ts';

type Fields = Readonly<Record<string, unknown>>;

/** Longer lines are left unformatted, because visible lines are reparsed on every frame. */
const lineMaxLength = 16_384;

const names = {
  message: ['msg', 'message', 'Message', 'MESSAGE', '@m', '@message', 'event'],
  level: ['level', 'lvl', 'severity', 'levelname', 'level_name', 'log.level', 'LogLevel', '@l', '@level'],
  error: ['error', 'err', 'exception'],
  time: ['time', 'ts', 't', 'timestamp', '@timestamp', '@t', 'asctime'],
} as const;

/** The numeric log levels of pino and bunyan. */
const numbered: Fields = { 10: 'trace', 20: 'debug', 30: 'info', 40: 'warn', 50: 'error', 60: 'fatal' };

/** Parses a logfmt line. Undefined unless the whole line consists of key=value pairs. */
function logfmtFields(text: string): Fields | undefined {
  // Fast path: this runs for every visible line on every frame, and most lines are not logfmt.
  if (!/^[\w.@-]+=/.test(text)) return undefined;
  const pairs = [...text.matchAll(/([\w.@-]+)=("(?:[^"\\]|\\.)*"|[^\s"]*)(?:\s+|$)/gy)];
  if (pairs.length < 2 || pairs.reduce((sum, [whole]) => sum + whole.length, 0) < text.length)
    return undefined;
  return Object.fromEntries(
    pairs.map(([, name, value = '']) => [name, value.startsWith('"') ? (parseJson(value) ?? value) : value]),
  );
}

function levelText(value: unknown): string {
  const word = String(
    typeof value === 'number' ? ((numbered[value] as string | undefined) ?? value) : value,
  ).toUpperCase();
  const colour = /^(ERR|FATAL|CRIT|PANIC)/.test(word) ? 31 : word.startsWith('WARN') ? 33 : 39;
  return `\x1b[${colour}m${word.padEnd(5)}\x1b[0m `;
}

const faint = '\x1b[2m';

const fieldText = (value: unknown): string =>
  typeof value === 'string' && /^[^\s"\p{C}]+$/u.test(value) ? value : JSON.stringify(value);

/** `ERROR cannot pay: timeout order=97`, with the other fields dimmed. Omits the time, which precedes every line. */
export function briefLine(text: string): string {
  if (text.length > lineMaxLength) return text;
  const fields = text.startsWith('{') ? (parseJson(text) as Fields | undefined) : logfmtFields(text);
  if (fields === undefined) return text;

  const used = Object.values(names).map((all): string | undefined =>
    all.find((name) => typeof fields[name] === 'string' || typeof fields[name] === 'number'),
  );
  const [message, level, error] = used.map((name) => name && (fields[name] as string | number));
  if (!message) return text;

  const said = `${message}${error ? `: ${error}` : ''}`.trimEnd().replaceAll('\n', ' ');
  const others = Object.keys(fields).filter((name) => !used.includes(name));
  try {
    const rest = others.map((name) => ` ${name}=${fieldText(fields[name])}`).join('');
    return `${level === undefined ? '' : levelText(level)}${said}${rest && faint + rest}`;
  } catch {
    // JSON.stringify overflows the stack on deeply nested values.
    return text;
  }
}

/** The level and message of a structured line. Other lines are returned unchanged. */
export function withoutFields(text: string): string {
  const brief = briefLine(text);
  return brief === text ? text : (brief.split(faint)[0] ?? '');
}

/**
 * Extends a `key=value` or `key:value` filter to match that field in JSON and logfmt. The result is a regular
 * expression, so hosts can also run it on stored logs.
 */
export function fieldExpression(filter: string): string {
  const [, key, value = ''] = /^([a-z_@][\w.@-]{0,30})[:=]([\w./@-]{1,50})$/i.exec(filter) ?? [];
  if (key === undefined) return filter;

  const number =
    key === 'level' ? Object.keys(numbered).find((level) => numbered[level] === value) : undefined;
  return `${filter}|"${key}": ?"?${value}|\\b${key}="?${value}${number ? `|"level":${number}` : ''}`;
}
