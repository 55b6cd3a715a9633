/** Synthetic log lines: nginx, JSON with random IDs, PostgreSQL and plain text. */
import { seededRng } from '../../src/base/core/rng.ts';

export const containers = 20;

/** Generates log lines for each container, one kind of line per container. */
export function madeUpLines(each: number): string[][] {
  const rng = seededRng(1);
  const int = (below: number): number => Math.floor(rng.next() * below);
  const pick = (all: readonly (string | number)[]) => all[int(all.length)];
  const hex = (words: number): string =>
    Array.from({ length: words }, () =>
      int(2 ** 32)
        .toString(16)
        .padStart(8, '0'),
    ).join('');
  const path = (): string =>
    `/${pick(['api/cart', 'api/orders', 'static/app.js', 'login', 'health'])}/${int(90_000)}`;
  const system = () => pick(['X11; Linux x86_64', 'Windows NT 10.0; Win64; x64', 'iPhone']);
  const kinds = [
    (time: string) =>
      `203.0.${int(4)}.${int(255)} - - [${time}] "${pick(['GET', 'GET', 'POST'])} ${path()} HTTP/1.1" ${pick([200, 200, 304, 404])} ${int(40_000)} "-" "Mozilla/5.0 (${system()}) Chrome/1${int(40)}.0"`,
    (time: string) =>
      JSON.stringify({
        level: pick(['info', 'info', 'warn']),
        time,
        requestId: hex(4),
        user: int(5_000),
        path: path(),
        ms: int(900),
        msg: pick(['request completed', 'cache miss', 'order stored']),
      }),
    (time: string) =>
      `${time} UTC [${int(300)}] LOG:  duration: ${int(99_999) / 1_000} ms  statement: SELECT * FROM ${pick(['orders', 'items', 'users'])} WHERE id = ${int(1e6)}`,
    (time: string) =>
      `${time} ${pick(['INFO', 'INFO', 'DEBUG'])} [worker-${int(8)}] job ${hex(1)} finished in ${int(5_000)} ms`,
  ];
  return Array.from({ length: containers }, (_, container) =>
    Array.from(
      { length: each },
      (__, at) =>
        kinds[container % kinds.length]?.(new Date(1.8e12 + at * 3_400 + int(2_000)).toISOString()) ?? '',
    ),
  );
}
