/**
 * Writes the brain's decisions to explain.jsonl in the data directory. `--explain` enables it at startup and SIGUSR2
 * toggles it, so odd behaviour can be diagnosed without a restart.
 */
import { join } from 'node:path';
import { type LineFile, lineFile } from '../base/node/line-file.ts';
import type { ExplainSink } from '../scheduler/decision-trace.ts';
import type { AgentContext } from './context.ts';

export const explainFile = 'explain.jsonl';

const fileMaxBytes = 16 * 2 ** 20;
/** Write buffer limit, enough for two full passes. */
const pendingMaxChars = 8 * 2 ** 20;

export interface ExplainSwitch extends ExplainSink {
  /** Flushes pending lines and removes the signal handler. */
  close(): Promise<void>;
}

/** A host that is not a server has no brain, so the signal only logs a warning there. */
export function explainSwitch({ config, log }: Pick<AgentContext, 'config' | 'log'>): ExplainSwitch {
  const path = join(config.dataDir, explainFile);
  const file: LineFile = lineFile({
    path,
    maxBytes: fileMaxBytes,
    pendingMaxChars,
    droppedLine: (lines) => JSON.stringify({ kind: 'dropped', lines }),
    log,
  });
  let isOn = config.explain;
  const tell = (): void => log.info(isOn ? 'explain.on' : 'explain.off', { path });
  const turn = (): void => {
    if (config.serverSetting === false) {
      log.warn('explain.no_brain', { reason: 'this host is not a server: query a server instead' });
      return;
    }
    isOn = !isOn;
    tell();
  };
  if (isOn) tell();
  process.on('SIGUSR2', turn);
  return {
    get isOn() {
      return isOn;
    },
    write: (line) => file.write(line),
    async close() {
      process.off('SIGUSR2', turn);
      await file.flush();
    },
  };
}
