/**
 * Reloads the agent's settings on SIGHUP. Signals have no response and non-server hosts have no API, so the agent
 * writes the outcome next to its socket, where `skep agent --reload` waits for it.
 */
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { z } from 'zod';
import type { Clock } from '../base/clock.ts';
import { messageOf, SkepError } from '../base/core/errors.ts';
import { readJsonFile } from '../base/json-file.ts';
import type { Log } from '../base/log.ts';
import type { AgentConfig } from './core/agent-config.ts';
import { type Reloadable, reloadableOf, reloadOf } from './core/reload.ts';

const answerDeadlineMs = 30_000;
const lookEveryMs = 50;

const outcomeSchema = z.object({
  /** Distinguishes this outcome from the previous one. */
  id: z.string(),
  changed: z.array(z.string()),
  needRestart: z.array(z.string()),
  problem: z.string().optional(),
});
type Outcome = z.infer<typeof outcomeSchema>;

const outcomePath = ({ socket }: AgentConfig): string => `${socket}.reloaded`;

export interface LiveSettings {
  now(): Reloadable;
  onChange(listener: () => void): void;
  close(): void;
}

/** @param load reads the file with the flags of this agent */
export function reloadOnSignal(first: AgentConfig, load: () => AgentConfig, log: Log): LiveSettings {
  let config = first;
  let changed: (() => void) | undefined;
  const reload = (): Omit<Outcome, 'id'> => {
    try {
      const { config: next, ...names } = reloadOf(config, load());
      config = next;
      changed?.();
      log[names.needRestart.length > 0 ? 'warn' : 'info']('agent.reloaded', names);
      return names;
    } catch (error) {
      log.error('agent.not_reloaded', { reason: messageOf(error) });
      return { changed: [], needRestart: [], problem: messageOf(error) };
    }
  };
  const applyReload = (): void => {
    const outcome: Outcome = { id: randomUUID(), ...reload() };
    try {
      writeFileSync(outcomePath(first), JSON.stringify(outcome), { mode: 0o600 });
    } catch (error) {
      log.warn('agent.reload_not_told', { reason: messageOf(error) });
    }
  };
  process.on('SIGHUP', applyReload);
  return {
    now: () => reloadableOf(config),
    onChange(listener) {
      changed = listener;
    },
    close: () => void process.off('SIGHUP', applyReload),
  };
}

/** Returns undefined if the file is missing or still being written. */
function readOutcome(path: string): Outcome | undefined {
  return readJsonFile(outcomeSchema, path);
}

const nothingChanged = (problem: string): SkepError =>
  new SkepError('InvalidConfig', problem, {
    hint: 'the agent is still using its previous configuration. Fix the file and reload again',
  });

/** Signals the agent to reload and returns a message for the operator. Throws unless all settings were applied. */
export async function askToReload(pid: number, load: () => AgentConfig, clock: Clock): Promise<string> {
  let path: string;
  try {
    path = outcomePath(load());
  } catch (error) {
    throw nothingChanged(messageOf(error));
  }
  const before = readOutcome(path)?.id;
  try {
    process.kill(pid, 'SIGHUP');
  } catch (error) {
    throw new SkepError('Unavailable', `cannot signal process ${pid}: ${messageOf(error)}`, {
      hint: 'run as root and specify the PID of the running agent',
    });
  }
  for (const until = clock.monotonic() + answerDeadlineMs; clock.monotonic() < until; ) {
    const outcome = readOutcome(path);
    if (outcome !== undefined && outcome.id !== before) return textOf(outcome);
    await clock.sleep(lookEveryMs, new AbortController().signal);
  }
  throw new SkepError('Timeout', `the agent did not respond within ${answerDeadlineMs / 1_000} s`, {
    hint: 'check the agent\'s log: journalctl -u skep. Changing "socket" requires a restart: systemctl restart skep',
  });
}

function textOf({ changed, needRestart, problem }: Outcome): string {
  if (problem !== undefined) throw nothingChanged(problem);
  const taken = changed.length === 0 ? 'No new settings were applied' : `Applied ${changed.join(', ')}`;
  if (needRestart.length === 0) return `${taken}.`;
  throw new SkepError(
    'InvalidStateTransition',
    `${taken}. These settings require a restart: ${needRestart.join(', ')}`,
    {
      hint: 'restart the agent (containers keep running): systemctl restart skep',
    },
  );
}
