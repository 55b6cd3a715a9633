/** What a host can do depends on its programs and settings. Also has the constants that 0.5.0 expects from its peers. */

import type { CellPresence } from './cell.ts';

/** The word that a host reports for each feature. */
const featureWords = {
  serviceNetworking: 'services',
  volumes: 'volumes',
  /** A static BusyBox, which steps and callbacks need. */
  stepTools: 'step-tools',
  /** Logs that outlive their containers. */
  logFiles: 'log-search',
} as const;

export type HostFeature = keyof typeof featureWords;
export type FeatureFields = Pick<CellPresence, 'knows' | 'alsoKnows' | 'capabilities'>;

export const hostHas = (host: FeatureFields | undefined, feature: HostFeature): boolean =>
  host?.knows?.includes(featureWords[feature]) === true ||
  host?.alsoKnows?.includes(featureWords[feature]) === true;

const words = (text: string): string[] => text.trim().split(/\s+/);

// A 0.5.0 peer refuses to use a host or server that does not report these words. Remove them in the next release.
const knows = words('definitions services volumes');
const alsoKnows = words(`
  known-data directory-owners docker-defaults route-options image-watch log-limits path-logins sinks
  like-tasks reboots rehearsals copy-forward log-search callbacks proved-copies image-data sidecars
  steps step-tools exec-options tasks-inside`);
const capabilities = words(`
  one-shot-runs image-prune changed-downloads cluster-backups backup-excludes small-restores
  backup-checks volume-files handovers failover-drills failover copy-checks preparations
  binds-as-volumes outside-writers compose-projects anonymous-volumes port-aliases http-check-options
  host-inspection port-tries`);
export const serverWords = words(`
  rollout kept-failures volumes known-data dns-providers docker-defaults last-starts image-ports
  route-options image-watch log-limits path-logins request-wait alerts push-channels recovery-groups
  cluster-backups suspended-backups skipped-backups backup-excludes small-restores application-moves
  handovers failover-drills failover mirror-fallback application-users sinks follows dropped-events
  readiness-events like-tasks upkeep settled-serials rehearsals callbacks format-3 schedules sidecars
  steps preparations waived-snapshots dependency-restarts binds-as-volumes compose-projects
  anonymous-volumes boot-order port-aliases hand-back http-check-options`);

/** A server adds these to each presence that it writes. Without them, a 0.5.0 server makes the host register again. */
export const writerMarks = { writtenIn: 3, writerFormats: { 4: true, 5: true, 6: true, 7: true } };

/** The presence fields of a host that has every feature except those in `lacking`. */
export function featureFields(lacking: readonly HostFeature[] = []): FeatureFields {
  const isReported = (word: string) => !lacking.some((feature) => featureWords[feature] === word);
  return {
    knows: knows.filter(isReported),
    alsoKnows: alsoKnows.filter(isReported),
    capabilities: Object.fromEntries(capabilities.map((word) => [word, true])),
  };
}
