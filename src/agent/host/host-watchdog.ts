/**
 * Runs one shell per duty to watch the agent. The shell starts Node only when the duty is due, which keeps pauses
 * cheap.
 */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { untilAborted } from '../../base/clock.ts';
import { messageOf } from '../../base/core/errors.ts';
import type { Log } from '../../base/log.ts';
import { outputOfFailure, runShortProgram } from '../../base/short-program.ts';
import type { SecretDirectory } from '../secrets/directory.ts';
import type { Duty, Watchdog } from '../volumes/watchdog.ts';

/** The lock prevents a race with the next agent, which runs any duties it finds. */
const script = `note=$1 agent=$2 seconds=$3; shift 3
while [ -e "$note" ] && [ -e "/proc/$agent/exe" ] && [ "$seconds" != 0 ]; do sleep 1; seconds=$((seconds - 1)); done
{ command exec <"$note"; } 2>/dev/null || exit 0
flock 0
[ ! -e "$note" ] || { "$@" && rm -f "$note"; }`;

const noteName = 'duty.json';
const systemdDeadlineMs = 10_000;
/**
 * Generous, because a watchdog job may wait for the engine, run a command for an hour, and follow a previous watchdog's
 * attempt.
 */
const dutyDeadlineMs = 3 * 3_600_000;

interface Options {
  /** Kept in memory, because a command may contain a password, the disk may be full, and a reboot ends every pause. */
  readonly notes: SecretDirectory;
  /** The command line of the program that reads a duty from stdin and runs it. */
  readonly program: () => Promise<readonly string[]>;
  readonly agentPid: number;
  readonly hasSystemd: boolean;
  readonly log: Log;
}

export function hostWatchdog(options: Options): Watchdog {
  const { notes, program, agentPid, log } = options;
  /** @param seconds the time limit, or -1 to wait only for the agent to exit */
  const shellWords = async (id: string, seconds: number): Promise<string[]> => [
    '-c',
    script,
    'skep-watchdog',
    notes.pathOf(id, noteName),
    String(agentPid),
    String(seconds),
    ...(await program()),
  ];

  /** Failed duties keep their notes, so every later agent retries and reports them. */
  const failed = new Map<string, Duty>();

  /** Runs a leftover duty, whose watchdog may have failed or died with the agent. */
  async function finish(id: string, duty: Duty | undefined): Promise<void> {
    try {
      await runShortProgram('sh', await shellWords(id, 0), { deadlineMs: dutyDeadlineMs });
    } catch (error) {
      log.warn('volume.duty_failed', {
        reason: outputOfFailure(error).stderr.trim() || messageOf(error),
      });
      if (duty?.kind === 'after') failed.set(id, duty);
    }
    if (!failed.has(id)) notes.remove(id);
  }

  const left = notes.owners().map((id) => {
    const duty = dutyIn(notes.read(id, noteName));
    return { id, duty, finished: finish(id, duty) };
  });
  return {
    failedIn: () => [...failed.values()].flatMap(({ containerIds }) => containerIds),
    async arm(duty: Duty, signal) {
      for (const earlier of left) {
        if (!earlier.duty?.containerIds.some((one) => duty.containerIds.includes(one))) continue;
        await Promise.race([earlier.finished, untilAborted(signal)]);
        // This backup runs the command again, and reports its own failure.
        if (isSameAfter(duty, earlier.duty) && failed.delete(earlier.id)) notes.remove(earlier.id);
      }
      const id = randomUUID();
      notes.write(id, noteName, Buffer.from(JSON.stringify(duty)));
      const disarm = (): void => notes.remove(id);
      try {
        // The extra second lets a live agent unpause first.
        const seconds = duty.kind === 'unpause' ? Math.ceil(duty.limitMs / 1_000) + 1 : -1;
        await startApart(id, await shellWords(id, seconds), options);
      } catch (error) {
        disarm();
        throw error;
      }
      return disarm;
    },
  };
}

/** Returns undefined if the note is missing or truncated because an agent died while writing or removing it. */
function dutyIn(note: Uint8Array | undefined): Duty | undefined {
  try {
    return JSON.parse(new TextDecoder().decode(note)) as Duty;
  } catch {
    return undefined;
  }
}

const isSameAfter = (a: Duty, b: Duty): boolean =>
  a.kind === 'after' && b.kind === 'after' && a.volumeId === b.volumeId;

/** systemd may kill every process of the agent's unit, so the shell gets a unit of its own. */
async function startApart(id: string, words: readonly string[], { hasSystemd, log }: Options): Promise<void> {
  if (hasSystemd) {
    const settings = ['OOMScoreAdjust=-900', 'CPUWeight=2000', 'LogLevelMax=notice', 'SyslogLevel=warning'];
    const unit = [
      `--unit=skep-watchdog-${id}`,
      '--description=Skep watchdog: unpauses containers if the agent fails',
    ];
    const flags = ['--quiet', '--collect', ...unit, ...settings.map((one) => `--property=${one}`)];
    try {
      await runShortProgram('systemd-run', [...flags, 'sh', ...words], { deadlineMs: systemdDeadlineMs });
      return;
    } catch (error) {
      log.warn('volume.watchdog_without_unit', { reason: messageOf(error) });
    }
  }
  const child = spawn('sh', words, { cwd: '/', detached: true, stdio: 'ignore' });
  await once(child, 'spawn');
  child.unref();
}
