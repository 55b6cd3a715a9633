/** Detects server, container engine and record problems. */

import {
  type FoundProblem,
  lineOf,
  problem,
  type Sentence,
  sharingLine,
  someNames,
} from '../../api/status/problem.ts';
import { lookAt, wayText } from '../../base/core/advice.ts';
import { plural } from '../../base/core/text.ts';
import { isPodman } from '../../model/engine-name.ts';
import { type LinkedServer, majorityOf, uncheckedText, verifiedConnected } from '../../model/quorum.ts';

export interface ServerState extends LinkedServer {
  /** `unknown`: it did not answer, or is cut off from the others. A `learner` has no vote. */
  readonly health: string;
  readonly isBehind?: boolean | undefined;
  readonly agentProblem?: string | undefined;
}

export interface ServerFacts {
  /** The responding server. */
  readonly server: string;
  /** Why its copy of the state may be stale. Empty if it is current. */
  readonly stale: string;
  readonly hasLeader: boolean;
  /** Empty if server health is unknown. */
  readonly servers: readonly ServerState[];
  /** Why server health is unknown. Empty for an external etcd, which Skep does not assess. */
  readonly untold?: string;
  /** The server that a quorum reports as the etcd leader. */
  readonly followed?: string | undefined;
  readonly silentSince?: Readonly<Record<string, number>> | undefined;
}

/** `spare` is how many more voters can fail. A negative value means that quorum is lost. */
export function votesOf(servers: readonly ServerState[]) {
  const voters = servers.filter(({ health }) => health !== 'learner');
  const lost = voters.filter(({ health }) => health === 'unknown');
  const healthy = voters.filter((one) => !lost.includes(one));
  const needed = majorityOf(voters.length);
  // A broken or unchecked link between healthy servers costs fault tolerance, but not the current quorum.
  const spare =
    healthy.length < needed
      ? healthy.length - needed
      : Math.max(0, verifiedConnected(healthy).length - needed);
  return { voters: voters.length, lost, spare };
}

export function serverProblems(facts: ServerFacts): FoundProblem[] {
  const { server, stale, hasLeader, untold = '' } = facts;
  const problems: FoundProblem[] = [];
  if (stale !== '') {
    const text = `this server's copy of the cluster state may be stale: ${stale}`;
    const hint = 'try another server: --server HOST:7400';
    problems.push(
      problem('state.stale', { subject: server, short: `server ${server} is out of sync`, text, hint }, [
        text,
      ]),
    );
  }
  if (!hasLeader) {
    const text = 'no leader: nothing can be scheduled or replaced until the servers have quorum';
    const hint = 'on each server that is down, run: systemctl start skep';
    problems.push(problem('leader.none', { short: 'no leader', text, hint }, [text]));
  }
  if (untold !== '') {
    const short = 'server health is unknown';
    const text = `${short}: ${untold}`;
    problems.push(problem('servers.unknown', { short, text, ...lookAt('server', 'ls') }, [text]));
  }
  return [
    ...problems,
    ...quorumProblems(facts),
    ...peerProblems(facts.servers),
    ...agentProblems(facts.servers),
  ];
}

function quorumProblems({ servers, followed, silentSince }: ServerFacts): FoundProblem[] {
  const { voters, lost, spare } = votesOf(servers);
  const left =
    spare < 0
      ? 'quorum is lost'
      : spare === 0
        ? `one more server failure ${uncheckedText(servers) === undefined ? 'would' : 'could'} cause a loss of quorum`
        : `the cluster can tolerate the failure of ${spare} more`;
  const silent = sharingLine(
    'server.silent',
    lost,
    ({ server, isBehind }) => ({
      subject: server,
      since: silentSince?.[server],
      short: `server ${server} ${isBehind === true ? 'is isolated' : 'is not responding'}`,
    }),
    (some, first) => {
      const command = ['server', 'rm', first.server];
      const remove = wayText({ text: `If ${first.server} is permanently gone`, command });
      const ways = [
        { text: wayBack(some) },
        {
          text: 'remove the server if it is permanently gone',
          command,
          loses: 'its etcd membership',
        },
      ];
      const text = `${lostVoters(some)} (${lost.length} of ${voters} servers): ${left}`;
      return { text, hint: `${wayBack(some)}. ${remove}`, ways, tail: `. ${remove}` };
    },
  );
  if (spare >= 0 || voters === 0) return silent;
  // The leader itself is slow to respond, so it is unclear which servers are at fault.
  if (followed !== undefined) {
    const text = `the leader ${followed} is responding slowly or not at all, so changes may be slow or fail`;
    const hint = `check the load and network on ${followed}`;
    return [problem('leader.slow', { short: `leader ${followed} is slow`, text, hint, tail: `: ${hint}` })];
  }
  const recover = voters === 1 ? '' : '. If most servers are permanently gone: skep server recover';
  const sentence: Sentence = {
    text: `no quorum: ${lostVoters(lost)} (${lost.length} of ${voters} servers), so changes are blocked`,
    hint: voters === 1 ? 'check the logs on that host: journalctl -u skep -n 50' : wayBack(lost) + recover,
    ...(voters > 1 && { tail: recover }),
  };
  return [
    problem('quorum.lost', { short: 'no quorum: changes are blocked', ...sentence }),
    // Servers cannot be removed without quorum.
    ...silent.map((one) => ({
      ...one,
      hint: sentence.hint,
      ways: undefined,
      lines: [lineOf(sentence)],
    })),
  ];
}

const wayBack = (lost: readonly ServerState[]): string =>
  lost.every(({ isBehind }) => isBehind === true)
    ? 'check the network: every server must be able to reach the others on the etcd peer port (7402 by default)'
    : 'on each unresponsive server, run: systemctl start skep';

function lostVoters(lost: readonly ServerState[]): string {
  const behind = lost.filter(({ isBehind }) => isBehind === true).map(({ server }) => server);
  const silent = lost.filter(({ isBehind }) => isBehind !== true).map(({ server }) => server);
  const parts = [
    silent.length === 0 ? '' : `etcd is not responding on ${someNames(silent)}`,
    behind.length === 0
      ? ''
      : `${someNames(behind)} ${behind.length === 1 ? 'is' : 'are'} isolated from the other servers`,
  ];
  return parts.filter((part) => part !== '').join(', and ');
}

function peerProblems(servers: readonly ServerState[]): FoundProblem[] {
  return sharingLine(
    'server.peers',
    servers.filter(({ unreachablePeers }) => unreachablePeers !== undefined),
    ({ server }) => ({ subject: server, short: `server ${server} cannot reach all other servers` }),
    (some) => {
      const links = some.map(
        ({ server, unreachablePeers = [] }) =>
          `${server} cannot reach etcd on ${someNames(unreachablePeers)}`,
      );
      const hint = 'allow the etcd peer port (7402 by default) between all servers';
      return { text: `fault tolerance is reduced: ${links.join('; ')}`, hint, tail: `: ${hint}` };
    },
  );
}

function agentProblems(servers: readonly ServerState[]): FoundProblem[] {
  return sharingLine(
    'server.agent',
    servers.filter(({ health, agentProblem }) => health !== 'unknown' && agentProblem !== undefined),
    ({ server }) => ({ subject: server, short: `the agent on ${server} is not responding` }),
    (some) => {
      const named = someNames(some.map(({ server, agentProblem }) => `${server} (${agentProblem})`));
      const text = `the agent on ${named} is not responding, but ${some.length === 1 ? 'its' : 'their'} etcd still counts toward quorum`;
      const hint = 'on that host, run: systemctl start skep';
      return { text, hint, tail: `: ${hint}` };
    },
  );
}

export interface CellEngine {
  readonly cellId: string;
  readonly engine: { readonly ok: boolean; readonly name?: string; readonly reason?: string | undefined };
}

/** @param cells all online cells */
export function engineProblems(cells: readonly CellEngine[]): FoundProblem[] {
  if (cells.length === 0) {
    const [text, hint] = [
      'no hosts are connected, so nothing can run',
      'on each host, run: systemctl start skep',
    ];
    return [problem('cells.none', { short: 'no hosts are connected', text, hint }, [text])];
  }
  return sharingLine(
    'engine.down',
    cells.filter(({ engine }) => !engine.ok),
    ({ cellId }) => ({ subject: cellId, short: `${cellId} engine down` }),
    (some) => {
      const named = some.map(({ cellId, engine }) => `${cellId} (${engine.reason ?? 'unknown reason'})`);
      return {
        text: `the container engine is not responding on ${someNames(named)}: no new workloads will be scheduled there`,
        hint: some.every(({ engine }) => isPodman(engine.name))
          ? 'restart the Podman service on that host'
          : 'on that host, run: systemctl restart docker   # stops its containers, unless live-restore is on',
        tail: '',
      };
    },
  );
}

/** @param keys of the records that cannot be read */
export function recordProblems(keys: readonly string[]): FoundProblem[] {
  return sharingLine(
    'record.corrupt',
    keys,
    (key) => ({ subject: key, short: '1 record cannot be read' }),
    (some) => ({
      text: `${plural(some.length, 'record')} cannot be read, so Skep is leaving the affected resources untouched: ${someNames(some)}`,
      hint: 'skep debug state FILE   # then file a bug report',
      tail: '',
    }),
  );
}
