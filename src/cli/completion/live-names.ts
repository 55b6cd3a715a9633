/** Fetches names from the cluster for completion. The shell is waiting, so errors and timeouts yield no names. */
import { type NameKind, nameKinds } from '../../api/names.ts';
import { withDeadline } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { createClient } from '../../client/client.ts';
import { listNames } from '../../client/names.ts';
import { lrpNameOf } from '../../model/application-names.ts';
import type { Row } from '../help/page.ts';
import { applicationHere } from '../names/application-here.ts';
import type { GlobalFlags } from '../parsing/flags.ts';
import { addressOf } from '../session/cli.ts';
import { chosenContext } from '../session/contexts.ts';
import type { CliProcess } from '../terminal/io.ts';
import type { Wanted } from './wanted.ts';

const patienceMs = 1_000;

type Place = Pick<GlobalFlags, 'server' | 'context'>;

/** @param typed the start of the name, optionally prefixed with its kind */
export async function liveNames(
  host: CliProcess,
  place: Place,
  wanted: readonly Wanted[],
  typed: string,
): Promise<Row[]> {
  const { io } = host;
  if (wanted.length === 0) return [];
  if (wanted.includes('ctx')) return io.contexts.list().map((name) => [name, '']);
  const address = await addressOf(place, io);
  const context = 'tls' in address ? (await chosenContext(place, io))?.context : undefined;
  const client = createClient({
    ...address,
    // Firewalls rate-limit SSH logins, so a key press must not trigger one.
    tunnel: context?.ssh && (await import('../ssh/tunnel.ts')).tunnelOf(io, context, { neverLogsIn: true }),
    dial: io.dial,
    clock: io.clock,
    prove: io.prove,
  });
  const application = wanted.includes('lrp') ? await applicationHere(host) : undefined;
  const ended = new AbortController();
  const late = () => new SkepError('Timeout', 'no server is responding');
  return await withDeadline(io.clock, patienceMs, ended.signal, late, async (signal): Promise<Row[]> => {
    const kind = wanted.find((one) => one === 'secret' || one === 'file');
    if (kind !== undefined) {
      const { rows } = await client.call('listSecrets', { query: { kind } }, { signal });
      return rows.map(({ name }) => [name, kind]);
    }
    const names = await listNames(
      client,
      nameKinds.filter((one) => wanted.includes(one)),
      { signal },
    );
    return names.flatMap((one) =>
      spellingsOf(one.kind, one.name, typed, application).map((word): Row => [word, one.kind]),
    );
  }).finally(() => ended.abort());
}

function spellingsOf(kind: NameKind, name: string, typed: string, application: string | undefined): string[] {
  if (typed.startsWith(`${kind}:`)) return [`${kind}:${name}`];
  const prefix = kind === 'lrp' && application !== undefined && lrpNameOf(application, '');
  return prefix && name.startsWith(prefix) ? [name.slice(prefix.length), name] : [name];
}
