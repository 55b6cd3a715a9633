/** Gets the address that `ssh` connects to for a host. A host behind 1:1 NAT does not know this address itself. */
import { spawn } from 'node:child_process';
import { lookup } from 'node:dns/promises';
import { withDeadline } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { isLoopback } from '../../model/address.ts';
import { ipAddress } from '../../model/ip.ts';
import type { Cli } from '../session/cli.ts';
import { exitOf, textOf } from '../ssh/process.ts';
import type { Seen } from './core/plan.ts';
import { outerAddressOf } from './core/ports.ts';

const deadlineMs = 15_000;

export function withOuterAddress({ io, signal }: Cli, { destination, facts }: Seen): Promise<Seen> {
  const late = (): Error => new SkepError('Timeout', `timed out resolving ${destination}`);
  return withDeadline(io.clock, deadlineMs, signal, late, async (until) => {
    const child = spawn('ssh', ['-G', '--', destination], { env: io.env, signal: until });
    const printed = textOf(child.stdout);
    await exitOf(child);
    const setting = (name: string): string => new RegExp(`^${name} (.*)$`, 'm').exec(printed())?.[1] ?? '';
    const isDirect = setting('proxyjump') === '' && setting('proxycommand') === '';
    const literal = ipAddress(setting('hostname'));
    // A jump host may resolve the name to a different address.
    const addresses =
      literal === undefined && isDirect ? await resolve(setting('hostname')) : [literal ?? []].flat();
    const outer = outerAddressOf(facts, { addresses, port: Number(setting('port')) });
    const own = addresses.find((one) => facts.addresses.includes(one) && !isLoopback(one));
    return { destination, facts, outer, dialled: isDirect ? (outer ?? own) : undefined };
  });
}

const resolve = (name: string): Promise<string[]> =>
  lookup(name, { all: true }).then(
    (found) => found.flatMap(({ address }) => ipAddress(address) ?? []),
    () => [],
  );
