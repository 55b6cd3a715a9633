/**
 * Tells the retention policy and pause limit that a user chose from the defaults. Skep follows a chosen value exactly,
 * but goes beyond a default when that saves a backup.
 */
import {
  backupDefaults,
  backupSettingsSchema,
  type Retention,
  type StoredBackupSettings,
} from './volume-backup.ts';

type Stored<Field extends keyof StoredBackupSettings> = Pick<StoredBackupSettings, Field>;
export type KeepSetting = Stored<'keep' | 'hasExplicitKeep'> & { readonly ofCluster?: string | undefined };
type PauseSetting = Stored<'pauseLimitMs' | 'hasExplicitPauseLimit'>;

/** In the cluster's target, the manifests decide what is kept. This covers the backups between cluster backups. */
const keepBetweenRuns = { last: 3 };

export const defaultKeep = (ofCluster?: string): Retention =>
  ofCluster === undefined ? backupDefaults.keep : keepBetweenRuns;

/** The longest pause under the default limit, for a backup that is otherwise impossible. */
export const lastResortPauseMs = 5 * 60_000;

const units = ['last', 'hourly', 'daily', 'weekly', 'monthly', 'yearly'] as const;
const isSameKeep = (a: Retention, b: Retention): boolean =>
  units.every((unit) => (a[unit] ?? 0) === (b[unit] ?? 0));

/** Older releases stored the default without a mark, so an unmarked value that equals it counts as unset. */
export const isDefaultKeep = ({ keep, hasExplicitKeep, ofCluster }: KeepSetting): boolean =>
  hasExplicitKeep !== true && isSameKeep(keep, defaultKeep(ofCluster));

export const isDefaultPauseLimit = ({ pauseLimitMs, hasExplicitPauseLimit }: PauseSetting): boolean =>
  hasExplicitPauseLimit !== true && pauseLimitMs === backupDefaults.pauseLimitMs;

export const isSamePolicy = (a: KeepSetting, b: KeepSetting): boolean =>
  isSameKeep(a.keep, b.keep) && isDefaultKeep(a) === isDefaultKeep(b);

/** The stored form of a requested policy. `null` asks for the default. */
export const keepSetting = (keep: Retention | null, ofCluster?: string): KeepSetting => ({
  keep: keep ?? defaultKeep(ofCluster),
  hasExplicitKeep: keep === null ? undefined : true,
});

/** The stored fields that a request changes. */
export const requestedLimits = (
  { keep, pauseLimitMs }: { keep?: Retention | null | undefined; pauseLimitMs?: number | null | undefined },
  ofCluster?: string,
): Partial<KeepSetting & PauseSetting> => ({
  ...(keep !== undefined && keepSetting(keep, ofCluster)),
  ...(pauseLimitMs !== undefined && {
    pauseLimitMs: pauseLimitMs ?? backupDefaults.pauseLimitMs,
    hasExplicitPauseLimit: pauseLimitMs === null ? undefined : true,
  }),
});

/** The fields that the user chose, in their stored form. */
export const chosenLimits = (settings: KeepSetting & PauseSetting) =>
  requestedLimits({
    keep: isDefaultKeep(settings) ? undefined : settings.keep,
    pauseLimitMs: isDefaultPauseLimit(settings) ? undefined : settings.pauseLimitMs,
  });

/** The settings as a Compose file would state them. A default that it spelled out would become an exact value. */
export function chosenSettings(settings: KeepSetting & StoredBackupSettings) {
  const { keep, pauseLimitMs } = chosenLimits(settings);
  const { keep: _keep, pauseLimitMs: _limit, ...others } = backupSettingsSchema.parse(settings);
  return { ...others, ...(keep && { keep }), ...(pauseLimitMs && { pauseLimitMs }) };
}
