/** Makes lines in JSON or logfmt readable: their level, their message, and their error. */

type Fields = Readonly<Record<string, unknown>>;

/** A longer line stays as it is, because each frame reads the visible lines again. */
const lineMaxLength = 16_384;

const names = {
  message: ['msg', 'message', 'Message', 'MESSAGE', '@m', '@message', 'event'],
  level: ['level', 'lvl', 'severity', 'levelname', 'level_name', 'log.level', 'LogLevel', '@l', '@level'],
  error: ['error', 'err', 'exception'],
  time: ['time', 'ts', 't', 'timestamp', '@timestamp', '@t', 'asctime'],
} as const;

/** The numbers of pino and bunyan. */
const numbered: Fields = { 10: 'trace', 20: 'debug', 30: 'info', 40: 'warn', 50: 'error', 60: 'fatal' };

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Undefined unless the whole line consists of pairs. */
function logfmtFields(text: string): Fields | undefined {
  // Each frame asks for each visible line, and most have no pair.
  if (!/^[\w.@-]+=/.test(text)) return undefined;
  const pairs = [...text.matchAll(/([\w.@-]+)=("(?:[^"\\]|\\.)*"|[^\s"]*)(?:\s+|$)/gy)];
  if (pairs.length < 2 || pairs.reduce((sum, [whole]) => sum + whole.length, 0) < text.length)
    return undefined;
  return Object.fromEntries(
    pairs.map(([, name, value = '']) => [name, value.startsWith('"') ? (parsed(value) ?? value) : value]),
  );
}

function levelText(value: unknown): string {
  const word = String(
    typeof value === 'number' ? ((numbered[value] as string | undefined) ?? value) : value,
  ).toUpperCase();
  const colour = /^(ERR|FATAL|CRIT|PANIC)/.test(word) ? 31 : word.startsWith('WARN') ? 33 : 39;
  return `\x1b[${colour}m${word.padEnd(5)}\x1b[0m `;
}

/** `ERROR cannot pay: timeout (+3)`, where 3 fields are hidden. The time stands before each line anyway. */
export function briefLine(text: string): string {
  if (text.length > lineMaxLength) return text;
  const fields = text.startsWith('{') ? (parsed(text) as Fields | undefined) : logfmtFields(text);
  if (fields === undefined) return text;
  const shown = Object.values(names).map((all) =>
    all
      .map((name) => fields[name])
      .find((value): value is string | number => typeof value === 'string' || typeof value === 'number'),
  );
  const [message, level, error] = shown;
  if (!message) return text;
  const hidden = Object.keys(fields).length - shown.filter((value) => value !== undefined).length;
  const said = `${message}${error ? `: ${error}` : ''}`.trimEnd().replaceAll('\n', ' ');
  return `${level === undefined ? '' : levelText(level)}${said}${hidden > 0 ? ` (+${hidden})` : ''}`;
}
