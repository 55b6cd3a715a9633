/** Reports hosts that still have the cluster state, and with it the CA keys, from their time as a server. */

import { type FoundProblem, problem } from '../../api/status/problem.ts';
import { advice } from '../../base/core/advice.ts';
import type { CellId, Millis } from '../../model/ids.ts';
import { oldStateDeletionMs } from '../../model/quorum.ts';
import type { ClusterState } from '../../store/core/state.ts';

export function formerServerProblems(state: ClusterState, now: Millis): FoundProblem[] {
  const former = state.quorum?.value.formerServers ?? {};
  const unconfirmed = Object.entries(former).filter(
    ([host, since]) => !state.cells.has(host as CellId) || now - since >= oldStateDeletionMs,
  );
  const keeping = [...state.cells.values()].flatMap(({ value: { cellId, serving } }) =>
    serving?.oldState !== undefined && !serving.is && !Object.hasOwn(former, cellId)
      ? { host: cellId, path: serving.oldState }
      : [],
  );

  return [
    ...unconfirmed.map(([host, since]) =>
      problem('server.keys', {
        subject: host,
        since,
        short: `${host} may still have the CA keys`,
        text: `server ${host} was removed without deleting its CA keys, so anyone with its disk can access the cluster`,
        ...advice({
          text: 'rotate the CAs (containers keep running)',
          command: ['cert', 'rotate-ca', 'start'],
        }),
      }),
    ),
    ...keeping.map(({ host, path }) =>
      problem('server.old-state', {
        subject: host,
        short: `${host} has an old cluster state`,
        text: `${host} kept ${path} from its time as a server. It contains the CA keys, and may have changes that a recovery or restore lost`,
        hint: 'when you no longer need it, delete it on that host',
      }),
    ),
  ];
}
