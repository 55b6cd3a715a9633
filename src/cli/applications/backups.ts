/** Applies the file's backup settings to volumes. The client does this because the password is shown only once. */

import type { ApplicationPlan } from '../../api/applications/application-shapes.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { BackupExtension } from '../../compose/translate/extension.ts';
import { chosenSettings } from '../../model/backup-limits.ts';
import { targetKey } from '../../model/backup-target.ts';
import { volumeText } from '../../model/volume-use.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { applicationIfAny } from '../names/find-application.ts';
import type { Cli } from '../session/cli.ts';
import { retentionPreview, setUp } from '../volumes/backup.ts';
import { findVolume } from '../volumes/find.ts';
import { volumeIfAny } from '../volumes/new-data.ts';

interface DueBackup {
  readonly volume: string;
  /** Only the settings that differ from the volume's current ones. */
  readonly settings: Partial<BackupExtension>;
  readonly warnings: readonly string[];
}

const textOf = (value: unknown): string =>
  JSON.stringify(
    typeof value === 'object' && value !== null
      ? Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))
      : value,
  );

/** Settings that the file omits keep their current values. */
export async function dueBackups(
  cli: Cli,
  domain: string,
  options: readonly { volume: string; settings: BackupExtension }[] = [],
): Promise<DueBackup[]> {
  // A staging copy must not write to its original's repositories.
  if (options.length > 0 && (await applicationIfAny(cli, domain))?.copyOf !== undefined) return [];

  const due: DueBackup[] = [];
  for (const { volume, settings: wished } of options) {
    const view = await volumeIfAny(cli, { domain, name: volume });
    const backup = view?.backup;
    const differing = Object.entries(wished).filter(([field, value]) => {
      if (value === undefined || backup === undefined) return value !== undefined;
      if (field === 'target') return targetKey(wished.target) !== targetKey(backup.target);
      return textOf(value) !== textOf(chosenSettings(backup)[field as keyof BackupExtension] ?? '');
    });
    const warnings = view && wished.keep ? await retentionPreview(cli, view, wished.keep) : [];
    if (differing.length > 0) due.push({ volume, warnings, settings: Object.fromEntries(differing) });
  }
  return due;
}

export function withBackups(plan: ApplicationPlan, due: readonly DueBackup[]): ApplicationPlan {
  const volumes = [...plan.volumes];
  for (const { volume: name, settings } of due) {
    const more = Object.keys(settings).map((field) => ({
      field: `backup ${field}`,
      after: field === 'target' || field === 'schedule' ? settings[field] : 'changed',
    }));
    const place = volumes.findIndex((one) => one.name === name);
    const known = volumes[place];
    if (known === undefined) volumes.push({ name, action: 'update', differences: more });
    else volumes[place] = { ...known, differences: [...known.differences, ...more] };
  }
  return {
    ...plan,
    volumes,
    warnings: [...plan.warnings, ...due.flatMap(({ warnings }) => warnings)],
    hasChanges: plan.hasChanges || due.length > 0,
  };
}

/** The volume's home cell tests each new target, so the volume must already be in use. Returns the exit status. */
export async function setBackups(cli: Cli, domain: string, due: readonly DueBackup[]): Promise<number> {
  let code: number = exitCodes.done;
  // Keep standard output free for the deployment result.
  const aside: Cli = { ...cli, format: 'table', print: cli.warn };
  for (const { volume, settings } of due) {
    const text = volumeText({ domain, name: volume });
    try {
      const { target: to, runIn, pauseLimitMs: pauseLimit, ...same } = settings;
      await setUp(aside, await findVolume(cli, text), { ...same, to, in: runIn, pauseLimit });
    } catch (error) {
      if (!(error instanceof SkepError) || cli.signal.aborted) throw error;
      cli.warn(`skep: could not apply the backup settings for volume ${text}: ${messageOf(error)}`);
      cli.warn(
        `  hint: ${error.hint ?? 'run `skep up` again'}. To set the target's credentials, see: skep volume backup-config ${text} --help`,
      );
      code = exitCodes.partial;
    }
  }
  return code;
}
