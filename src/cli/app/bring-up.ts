/** Builds, plans and applies what `skep up` has read. */
import { SkepError } from '../../base/core/errors.ts';
import type { Cli } from '../cli.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { type ApplyFlags, planAndApply } from './apply.ts';
import { dueBackups, setBackups, withBackups } from './backups.ts';
import { buildImages } from './build.ts';
import { printFindings } from './check.ts';
import { fillVolumes, refuseUnknownRefill } from './fill.ts';
import type { Loaded } from './load.ts';

export interface UpFlags extends ApplyFlags {
  readonly pull?: boolean;
  readonly refill?: readonly string[];
}

/** Returns the exit status. */
export async function bringUp(cli: Cli, loaded: Loaded, flags: UpFlags): Promise<number> {
  printFindings(cli, loaded.findings);
  if (loaded.spec === undefined)
    throw new SkepError('InvalidRequest', 'nothing was changed, because of what is refused above');
  const filling = { spec: loaded.spec, fills: loaded.fills };
  const refill = [...(flags.refill ?? [])];
  refuseUnknownRefill(filling, refill);
  const spec = await buildImages(cli, loaded, { isPlan: flags.plan === true });
  const wish = { spec, pull: flags.pull, refill };
  const backups = await dueBackups(cli, spec.name, loaded.backups);
  const code = await planAndApply(cli, spec.name, wish, flags, {
    amend: (plan) => withBackups(plan, backups),
    agreed: (plan) => fillVolumes(cli, filling, plan),
  });
  return code === exitCodes.done ? await setBackups(cli, spec.name, backups) : code;
}
