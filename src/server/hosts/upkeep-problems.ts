/**
 * Reports hosts drained for a reboot or removal. If the command was interrupted, nothing else points to the leftover
 * drain.
 */

import { type FoundProblem, problem } from '../../api/status/problem.ts';
import { advice } from '../../base/core/advice.ts';
import type { Drain } from '../../model/cell-spec.ts';
import type { ClusterState } from '../../store/core/state.ts';

export function upkeepProblems({ cellSpecs, cells }: ClusterState): FoundProblem[] {
  return [...cellSpecs.values()].flatMap(({ value: { cellId, drain } }) =>
    drain?.upkeep === undefined
      ? []
      : problem('host.upkeep', {
          subject: cellId,
          since: drain.at,
          ...wordsOf(cellId, drain, cells.has(cellId)),
        }),
  );
}

/** The command that started the drain may have ended long ago. */
export function failedDrainProblems({ cellSpecs }: ClusterState): FoundProblem[] {
  return [...cellSpecs.values()].flatMap(({ value: { cellId, pendingDrain } }) =>
    pendingDrain?.failure === undefined
      ? []
      : problem('host.drain-failed', {
          subject: cellId,
          short: `${cellId} was not drained`,
          text: `${cellId} was not drained: ${pendingDrain.failure}`,
          ...advice(
            { text: 'fix the cause, then try again', command: ['host', 'drain', cellId, '--move-volumes'] },
            { text: 'keep the host in service', command: ['host', 'undrain', cellId] },
          ),
        }),
  );
}

function wordsOf(host: string, { upkeep, by }: Drain, isPresent: boolean) {
  if (upkeep?.kind === 'reboot' && !isPresent) {
    const text = `${host} has not finished rebooting`;
    return {
      short: `${host} is rebooting`,
      text,
      hint: "if the reboot takes too long, check the host's system console",
    };
  }
  const [noun, verb] = upkeep?.kind === 'reboot' ? ['reboot', 'reboot'] : ['removal', 'rm'];
  return {
    short: `${host} is drained for ${noun}`,
    text: `${by} drained ${host} for ${noun}`,
    ...advice(
      {
        text: `if the command was interrupted, resume the ${noun}`,
        command: ['host', verb, host],
        ...(verb === 'rm' && { loses: 'that host' }),
      },
      { text: 'cancel the drain', command: ['host', 'undrain', host] },
    ),
  };
}
