/**
 * Volume faults in addition to the script. Some take down a volume's host, with or without its disk. Others fire right
 * after a step of a move, takeover or undo, moments that random timing would rarely hit.
 */
import { intBetween, type Rng, seededRng } from '../../src/base/core/rng.ts';
import type { Volume } from '../../src/model/volume.ts';
import type { Cluster } from './cluster.ts';
import { type FaultKind, strike } from './faults.ts';
import type { SimHost } from './host.ts';
import type { Ledger } from './ledger.ts';
import { endAgent, type Strike } from './strikes.ts';

const diskKinds = ['disk-lost', 'disk-unmounted', 'disk-full'] as const;
type Kind = FaultKind | (typeof diskKinds)[number];

const homeKinds: readonly Kind[] = ['host-lost', 'network-cut', 'network-cut', 'agent-killed', ...diskKinds];
const stepKinds: readonly Kind[] = [
  ...homeKinds,
  'agent-paused',
  'agent-dies-acting',
  'container-killed',
  'engine-down',
  'engine-hung',
  'leader-killed',
  'leader-paused',
  'leader-deposed',
  'leader-dies-writing',
  'store-answers-lost',
  'watch-cut',
];

const stepOf = ({ epoch, hold, job }: Volume): string => `${epoch} ${hold?.since} ${job?.progress?.text}`;

/** @param forMs every fault is over by then */
export function strikeVolumes(cluster: Cluster, ledger: Ledger, forMs: number): void {
  const { clock, log } = cluster.world;
  const rng = seededRng(intBetween(cluster.world.rng, 1, 2 ** 31));
  const until = clock.now() + forMs;
  const strikeAt = (cellId: string | undefined, kind: Kind, maxMs: number): void => {
    const lastsMs = intBetween(rng, 300, maxMs);
    const host = cluster.hosts.find((one) => one.cellId === cellId);
    if (host === undefined || clock.now() + lastsMs >= until) return;
    const pick = cluster.hosts.indexOf(host) + cluster.hosts.length * intBetween(rng, 0, 100_000);
    const struck =
      kind === 'disk-lost' || kind === 'disk-unmounted' || kind === 'disk-full'
        ? strikeDisk(cluster, ledger, host, kind, lastsMs)
        : strike(cluster, { kind, pick, forMs: lastsMs, atMs: 0 });
    if (struck === undefined) return;
    log.add('fault', `${kind}: ${struck.target}`);
    clock.after(lastsMs, () => {
      log.add('fault', `${kind} ends: ${struck.target}`);
      struck.end();
    });
  };
  for (let atMs = intBetween(rng, 20_000, 60_000); atMs < forMs; atMs += intBetween(rng, 10_000, 90_000)) {
    clock.after(atMs, () =>
      strikeAt(oneOf(rng, [...ledger.volumes.values()])?.home, oneOf(rng, homeKinds), 60_000),
    );
  }
  const chance = 0.2 * rng.next();
  ledger.onChange = (before, after) => {
    const { job, home, sets } = after;
    if (stepOf(before) === stepOf(after) || rng.next() > (job?.kind === 'copy' ? chance / 8 : chance)) return;
    const cells = [home, before.home, job?.kind === 'move' ? job.to : sets.at(-1)?.cellId];
    clock.after(Math.floor(300 ** rng.next()) - 1, () =>
      strikeAt(oneOf(rng, cells), oneOf(rng, stepKinds), 25_000),
    );
  };
}

const oneOf = <T>(rng: Rng, all: readonly T[]): T =>
  all[intBetween(rng, 0, Math.max(0, all.length - 1))] as T;

function strikeDisk(
  { world }: Cluster,
  ledger: Ledger,
  host: SimHost,
  kind: (typeof diskKinds)[number],
  lastsMs: number,
): Strike {
  if (host.disk === undefined) return undefined;
  const { state, sets } = host.disk.folders;
  if (kind === 'disk-lost') {
    return endAgent(host, () => {
      host.lose();
      for (const id of sets.keys()) ledger.burnt.add(id);
      sets.clear();
    });
  }
  if (!state.isMounted || state.freeBytes === 0) return undefined;
  const sound = { ...state };
  if (kind === 'disk-full') state.freeBytes = 0;
  else {
    // The host reboots, and its volume disk is mounted late.
    host.lose();
    state.isMounted = false;
    world.clock.after(lastsMs / 4, () => host.startAgent());
  }
  return { target: host.name, end: () => void Object.assign(state, sound) };
}
