/** Shows one live progress line per host. Without a terminal, prints each new step instead. */

import { escapeText } from '../core/escape.ts';
import { clip, padEnd } from '../core/table.ts';
import type { Cli } from '../session/cli.ts';
import { redrawer } from '../terminal/redraw.ts';

/** `detail` changes often, so only a terminal shows it. */
export type Tell = (step: string, detail?: string) => void;

export function hostProgress(cli: Cli, names: readonly string[]): (name: string) => Tell {
  const { stderr } = cli.io;
  const draw = stderr.isTTY === true && cli.flags.quiet !== true ? redrawer(stderr) : undefined;
  const width = Math.max(...names.map((name) => name.length));
  const lines = new Map(names.map((name) => [name, `${padEnd(name, width)}  waiting`]));
  return (name) => (step, detail) => {
    const text = draw === undefined || detail === undefined ? step : `${step} ${detail}`;
    const line = escapeText(`${padEnd(name, width)}  ${text}`);
    if (lines.get(name) === line) return;
    lines.set(name, line);
    if (draw === undefined) cli.note(line);
    else draw([...lines.values()].map((one) => clip(one, (stderr.columns ?? 80) - 1)));
  };
}
