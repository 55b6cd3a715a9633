/**
 * The problems of servers, container engines and records. They need no more than every release puts into its answers,
 * so `skep doctor` also finds them when the server is too old to send a list.
 */

import { lookAt, wayText } from '../../base/core/advice.ts';
import { plural } from '../../base/core/text.ts';
import { fullyConnected, type LinkedServer, majorityOf } from '../../model/quorum.ts';
import { type FoundProblem, lineOf, problem, type Sentence, sharingLine, someNames } from './problem.ts';

export interface ServerState extends LinkedServer {
  /** `unknown`: it did not answer, or is cut off from the others. A `learner` has no vote. */
  readonly health: string;
  readonly isBehind?: boolean | undefined;
  readonly agentProblem?: string | undefined;
}

export interface ServerFacts {
  /** The server that answers. */
  readonly server: string;
  /** Why its copy of the state may be old. '' when it is current. */
  readonly stale: string;
  readonly hasLeader: boolean;
  /** Empty when nobody knows which of them answer. */
  readonly servers: readonly ServerState[];
  /** Why nobody knows that. '' with an etcd of your own, which Skep does not judge. */
  readonly untold?: string;
  /** The server that a majority names as the leader of the store. */
  readonly followed?: string | undefined;
  readonly silentSince?: Readonly<Record<string, number>> | undefined;
}

/** `spare`: how many more voters may be lost. Below 0 the majority is lost. */
export function votesOf(servers: readonly ServerState[]) {
  const voters = servers.filter(({ health }) => health !== 'learner');
  const lost = voters.filter(({ health }) => health === 'unknown');
  const healthy = voters.filter((one) => !lost.includes(one));
  const needed = majorityOf(voters.length);
  // A broken link between healthy servers costs fault tolerance, but not the current quorum.
  const spare =
    healthy.length < needed ? healthy.length - needed : Math.max(0, fullyConnected(healthy).length - needed);
  return { voters: voters.length, lost, spare };
}

export function serverProblems(facts: ServerFacts): FoundProblem[] {
  const { server, stale, hasLeader, untold = '' } = facts;
  const problems: FoundProblem[] = [];
  if (stale !== '') {
    const text = `this server's copy of the state may be old: ${stale}`;
    const hint = 'ask another server: --server HOST:7400';
    problems.push(
      problem('state.stale', { subject: server, short: `server ${server} is not up to date`, text, hint }, [
        text,
      ]),
    );
  }
  if (!hasLeader) {
    const text = 'no server leads: nothing is placed or replaced until a majority of the servers runs';
    const hint = 'on each server that is down: systemctl start skep';
    problems.push(problem('leader.none', { short: 'no server leads', text, hint }, [text]));
  }
  if (untold !== '') {
    const short = 'it is not known which servers answer';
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
      ? 'the majority is lost'
      : spare === 0
        ? 'if one more is lost, nothing can be changed'
        : `${spare} more may be lost`;
  const silent = sharingLine(
    'server.silent',
    lost,
    ({ server, isBehind }) => ({
      subject: server,
      since: silentSince?.[server],
      short: `server ${server} ${isBehind === true ? 'is cut off' : 'does not answer'}`,
    }),
    (some, first) => {
      const command = ['server', 'rm', first.server];
      const remove = wayText({ text: `If ${first.server} is gone for good`, command });
      const ways = [
        { text: wayBack(some) },
        {
          text: 'remove it from the servers, if it is gone for good',
          command,
          loses: 'its place among the servers',
        },
      ];
      const text = `${lostVoters(some)} (${lost.length} of ${voters} servers): ${left}`;
      return { text, hint: `${wayBack(some)}. ${remove}`, ways, tail: `. ${remove}` };
    },
  );
  if (spare >= 0 || voters === 0) return silent;
  // The leader's own vote is late, so nobody can say which of the servers are at fault.
  if (followed !== undefined) {
    const text = `most servers follow ${followed}, but it answers them late or not at all, so changes are slow or fail`;
    const hint = `look at the load and the network of ${followed}`;
    return [
      problem('leader.slow', { short: `the leader ${followed} is slow`, text, hint, tail: `: ${hint}` }),
    ];
  }
  const recover = voters === 1 ? '' : '. If a majority is gone for good: skep server recover';
  const sentence: Sentence = {
    text: `no quorum: ${lostVoters(lost)} (${lost.length} of ${voters} servers), so nothing can be changed`,
    hint: voters === 1 ? 'see why on that host: journalctl -u skep -n 50' : wayBack(lost) + recover,
    ...(voters > 1 && { tail: recover }),
  };
  return [
    problem('quorum.lost', { short: 'no quorum: nothing can be changed', ...sentence }),
    // No server can be removed without a majority.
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
    ? 'look at the network between the servers: each must reach the etcd peer port of the others, 7402 unless set otherwise'
    : 'on each silent server: systemctl start skep';

function lostVoters(lost: readonly ServerState[]): string {
  const behind = lost.filter(({ isBehind }) => isBehind === true).map(({ server }) => server);
  const silent = lost.filter(({ isBehind }) => isBehind !== true).map(({ server }) => server);
  const parts = [
    silent.length === 0 ? '' : `etcd does not answer on ${someNames(silent)}`,
    behind.length === 0
      ? ''
      : `${someNames(behind)} ${behind.length === 1 ? 'is' : 'are'} cut off from the others`,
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
    ({ server }) => ({ subject: server, short: `the agent of ${server} does not answer` }),
    (some) => {
      const named = someNames(some.map(({ server, agentProblem }) => `${server} (${agentProblem})`));
      const text = `the agent of ${named} does not answer, but ${some.length === 1 ? 'its' : 'their'} etcd still votes`;
      const hint = 'systemctl start skep on that host';
      return { text, hint, tail: `: ${hint}` };
    },
  );
}

export interface CellEngine {
  readonly cellId: string;
  readonly engine: { readonly ok: boolean; readonly reason?: string | undefined };
}

/** @param cells all that are present */
export function engineProblems(cells: readonly CellEngine[]): FoundProblem[] {
  if (cells.length === 0) {
    const [text, hint] = ['no cell is present: nothing can run', 'on each host: systemctl start skep'];
    return [problem('cells.none', { short: 'no cell is present', text, hint }, [text])];
  }
  return sharingLine(
    'engine.down',
    cells.filter(({ engine }) => !engine.ok),
    ({ cellId }) => ({ subject: cellId, short: `${cellId} engine down` }),
    (some) => {
      const named = some.map(({ cellId, engine }) => `${cellId} (${engine.reason ?? 'no reason known'})`);
      return {
        text: `the container engine does not answer on ${someNames(named)}: nothing new is placed there`,
        hint: 'on that host: systemctl restart docker   # stops its containers, unless live-restore is on',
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
      text: `${plural(some.length, 'record')} cannot be read, so Skep does not touch what is described there: ${someNames(some)}`,
      hint: 'skep debug state FILE   # and report it',
      tail: '',
    }),
  );
}
