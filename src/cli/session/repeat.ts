/** Implements `-w` for lists without a feed by rerunning the command periodically. */

import { verbatim } from '../core/escape.ts';
import { exitCodeOf, exitCodeOfSignal } from '../core/exit-codes.ts';
import type { CliProcess, Exit, Io, OutStream } from '../terminal/io.ts';
import { redrawer } from '../terminal/redraw.ts';
import { reportError } from './report.ts';

const everyMs = 2_000;

/** Runs until Ctrl-C or an error. After the first successful run, it tolerates an unavailable server. */
export async function repeat(host: CliProcess, run: (host: CliProcess) => Promise<void>): Promise<Exit> {
  const { io } = host;
  const interrupt = new AbortController();
  const release = io.onSignal('SIGINT', () => interrupt.abort());
  const show = shower(io);
  try {
    for (let isFirst = true; !interrupt.signal.aborted; isFirst = false) {
      const [out, err] = [collector(io.stdout), collector({})];
      const code = await runRound({ ...host, io: { ...io, stdout: out, stderr: err } }, run);
      if (code !== 0 && (isFirst || code !== exitCodeOf('Unavailable'))) {
        io.stdout.write(out.text);
        io.stderr.write(err.text);
        return code;
      }
      show(out.text, err.text);
      await io.clock.sleep(everyMs, interrupt.signal).catch(() => undefined);
    }
    return exitCodeOfSignal(2);
  } finally {
    release();
  }
}

async function runRound(host: CliProcess, run: (host: CliProcess) => Promise<void>): Promise<Exit> {
  let exit: Exit = 0;
  const setExit = (code: Exit): void => {
    exit = code;
  };
  await run({ ...host, setExit }).catch((error: unknown) => setExit(reportError(error, host.io)));
  return exit;
}

function collector({ isTTY, columns }: Pick<OutStream, 'isTTY' | 'columns'>) {
  const stream = {
    text: '',
    isTTY,
    columns,
    once: () => undefined,
    write(data: string | Uint8Array) {
      stream.text += Buffer.from(data).toString();
      return true;
    },
  };
  return stream;
}

/** Redraws the list in place on a terminal. Otherwise, reprints it whenever it changes. */
function shower({ stdout, stderr }: Io): (out: string, err: string) => void {
  const draw = redrawer(stdout);
  let last: string | undefined;
  return (out, err) => {
    if (out + err === last) return;
    last = out + err;
    if (stdout.isTTY !== true) {
      stdout.write(out);
      stderr.write(err);
      return;
    }
    // Disable line wrapping, because the next redraw relies on the line count.
    stdout.write('\u001b[?7l');
    draw(last.trimEnd().split('\n').map(verbatim));
    stdout.write('\u001b[?7h');
  };
}
