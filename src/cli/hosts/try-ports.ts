/** Has all hosts probe each other's ports concurrently. Changes nothing. */
import { Writable } from 'node:stream';
import { SkepError } from '../../base/core/errors.ts';
import type { Cli } from '../session/cli.ts';
import { portScript } from './core/port-script.ts';
import type { Heard, Peer, Try } from './core/ports.ts';
import { patiently } from './install.ts';
import type { Visits } from './members.ts';

export interface Round {
  readonly tries: readonly Try[];
  /** True once the results are conclusive, so the probes can stop before their deadline. */
  isSettled(heard: Heard): boolean;
  /** Extra TCP ports to listen on for `meanwhile`. */
  readonly more?: (host: Peer) => readonly number[];
  /** Runs while the hosts listen. */
  readonly meanwhile?: (heard: Heard) => Promise<void>;
}

/** Evaluating all probes is slow in a large cluster, so do it at intervals. */
const judgeEveryMs = 100;

export const tryPorts = (cli: Cli, visits: Visits, peers: readonly Peer[], round: Round): Promise<Heard> =>
  patiently(cli, cli.note, () => playRound(cli, visits, peers, round));

async function playRound(cli: Cli, visits: Visits, peers: readonly Peer[], round: Round): Promise<Heard> {
  const word = `skep-${cli.io.newRequestId().replace(/\W/g, '')}`;
  const heard = new Map(peers.map((peer) => [peer, new Set<string>()]));
  const [go, end] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  let failure: unknown;
  const sessions = [...heard].map(async ([host, lines], index) => {
    async function* input(): AsyncGenerator<Uint8Array> {
      await go.promise;
      yield Buffer.from(`${dialsOf(host, round).join(' ')}\n`);
      await end.promise;
    }
    try {
      const { remote } = await visits.visit(host.destination);
      const script = portScript([word, `${index}`, ...listensOf(host, round)]);
      await remote.must(script, { input: input(), output: linesInto(lines) });
    } catch (error) {
      failure ??= error instanceof SkepError && error.code === 'Internal' ? failed(host, error) : error;
    } finally {
      lines.add('ended');
    }
  });
  const haveAll = (line: string): boolean =>
    [...heard.values()].every((lines) => lines.has(line) || lines.has('ended'));
  // No timeout is needed here, since each session has its own deadline.
  const until = async (isMet: () => boolean): Promise<void> => {
    while (failure === undefined && !isMet()) await cli.io.clock.sleep(judgeEveryMs, cli.signal);
  };
  try {
    await until(() => haveAll('ready'));
    go.resolve();
    await Promise.all([until(() => haveAll('done') || round.isSettled(heard)), round.meanwhile?.(heard)]);
  } finally {
    go.resolve();
    end.resolve();
    await Promise.all(sessions);
  }
  if (failure !== undefined) throw failure;
  return heard;
}

const failed = ({ destination }: Peer, { message }: SkepError): SkepError =>
  new SkepError('Internal', `port test failed on ${destination}: ${message}`);

const dialsOf = (host: Peer, { tries }: Round): string[] =>
  tries.flatMap(({ from, protocol, address, port, outerPort = port }, id) =>
    from === host ? `${id},${protocol},${address},${outerPort}` : [],
  );

function listensOf(host: Peer, { tries, more }: Round): string[] {
  const versionOf = (address = ''): number => (address.includes(':') ? 6 : 4);
  const own = tries.filter(({ to }) => to === host);
  return [
    ...new Set([
      ...own.map(({ protocol, address, port }) => `${protocol},${versionOf(address)},${port}`),
      ...(more?.(host) ?? []).map((port) => `tcp,${versionOf(host.dialled)},${port}`),
    ]),
  ];
}

function linesInto(lines: Set<string>): Writable {
  let rest = '';
  return new Writable({
    write(chunk: Buffer, _encoding, done) {
      const parts = (rest + chunk.toString()).split('\n');
      rest = (parts.pop() ?? '').slice(0, 200);
      for (const line of parts) lines.add(line);
      done();
    },
  });
}
