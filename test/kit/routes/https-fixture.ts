/**
 * An API with one edge host, whose leader manages certificates. Tests can move the certificate keeper's clock forward.
 */

import { afterEach, beforeEach } from 'vitest';
import { silentLog } from '../../../src/base/log.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import { systemRng } from '../../../src/base/node/system-rng.ts';
import { x509Maker } from '../../../src/base/node/x509-maker.ts';
import type { CellId } from '../../../src/model/ids.ts';
import { edgeSettingsSchema, routeSchema } from '../../../src/model/route.ts';
import { certificateForCell } from '../../../src/server/records/sealed.ts';
import type { Acme } from '../../../src/server/routes/https/acme.ts';
import { certificateKeeper } from '../../../src/server/routes/https/keeper.ts';
import type { Issuing } from '../../../src/server/routes/https/obtain.ts';
import { put } from '../../../src/server/write.ts';
import { edgeSettingsKey, leaderKey, routeKey } from '../../../src/store/core/keys.ts';
import { buildCell } from '../builders.ts';
import { cliFixture } from '../cli/cli-fixture.ts';
import { testVault } from '../secrets/vault.ts';
import { until } from '../wait.ts';

/** Call once at the top of a test file. */
export function httpsFixture(acme: () => Acme) {
  /** The certificates that the edge host has failed to load. */
  const gaps: { certificate: string; reason: string }[] = [];
  const scene = cliFixture({
    edge: {
      reports: () => new Map([['edge' as CellId, { rows: [], isCurrent: true, gaps }]]),
      onReport: () => () => undefined,
    },
    checkProvider: (provider, signal) => acme().checkProvider(provider, signal),
  });
  const vault = testVault();
  let term = new AbortController();
  const state = () => scene.api.replica.state;
  const record = (name: string) => state().edge.certificates.get(name)?.value;

  /** Starts a new certificate keeper, with no state but the stored records. */
  function lead({ aheadMs = 0, dnsCommand }: { aheadMs?: number; dnsCommand?: string } = {}): void {
    term.abort();
    term = new AbortController();
    const { bbs, replica } = scene.api;
    const clock = { ...systemClock, now: () => Date.now() + aheadMs };
    const basics = { bbs, replica, vault, clock, rng: systemRng, log: silentLog, server: 'host-a' };
    const context: Partial<Issuing> = { ...basics, maker: x509Maker, acme: acme(), dnsCommand };
    void certificateKeeper.run(context as Issuing, term.signal);
  }

  beforeEach(async () => {
    gaps.length = 0;
    await scene.seed({
      cells: ['edge', 'inner'].map((id) => buildCell(id, { knows: ['services', 'volumes'] })),
    });
    const leader = put(leaderKey, { v: 1, server: 'host-a', raftTerm: 1, since: 0 });
    await scene.api.seed({
      puts: [leader, put(edgeSettingsKey, edgeSettingsSchema.parse({ v: 1, hosts: ['edge'] }))],
    });
    lead();
  });
  afterEach(() => term.abort());

  return {
    scene,
    gaps,
    lead,
    state,
    record,
    skep: (line: string) => scene.skep(line.split(' ')),
    route: (...hosts: string[]) => {
      const rest = { v: 1, targets: [{ guid: 'web', port: 80 }], at: 0, by: 'ann' };
      return scene.api.seed({
        puts: hosts.map((host) => put(routeKey(host), routeSchema.parse({ ...rest, host }))),
      });
    },
    /** Waits for a certificate other than `old`, and returns its fingerprint. */
    issued: (name: string, old?: string) =>
      until(() => record(name)?.held?.fingerprint !== old && record(name)?.held?.fingerprint),
    reason: (name: string) => until(() => record(name)?.attempt?.reason),
    pem: async (name: string, cellId = 'edge') =>
      (await certificateForCell({ ...scene.api, vault, cellId } as never, { name })).pem,
    journal: (type: string) =>
      [...state().events.values()].flatMap((event) => (event.type === type ? event.message : [])),
  };
}
