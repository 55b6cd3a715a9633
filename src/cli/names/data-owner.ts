/** Resolves the name in `skep backup`, `restore`, `move` and `drill`, which act on an application or a volume. */

import { kindWord, partsOfName } from '../../api/names.ts';
import { SkepError } from '../../base/core/errors.ts';
import { shellWord } from '../../base/core/text.ts';
import type { Cli } from '../session/cli.ts';
import { here, requireApplicationHere } from './application-here.ts';
import { namedIfAny } from './named.ts';

export interface DataOwner {
  readonly kind: 'app' | 'volume';
  readonly name: string;
}

export const ownerArgument = 'application, or volume as APPLICATION/NAME';

/** An unknown name may still be in the backups, so it counts as a volume if it has a slash, and else as an application. */
export async function findDataOwner(cli: Cli, verb: string, typed: string): Promise<DataOwner> {
  if (typed === here)
    return { kind: 'app', name: await requireApplicationHere(cli, 'specify an application') };

  const { kind, name } = partsOfName(typed);
  if (kind === 'app' || kind === 'volume') return { kind, name };
  if (kind === undefined && /[/@]/.test(name)) return { kind: 'volume', name };

  const named = (await namedIfAny(cli, typed, ['app', 'volume'])) ?? (await namedIfAny(cli, typed));
  if (named?.kind === 'app' || named?.kind === 'volume') return { kind: named.kind, name: named.name };
  if (named === undefined && /^[a-z0-9][a-z0-9_-]{0,62}$/.test(typed)) return { kind: 'app', name };

  const hint = "list applications with 'skep apps', and volumes with 'skep volumes'";
  if (named === undefined)
    throw new SkepError('ResourceNotFound', `no application or volume is named ${JSON.stringify(typed)}`, {
      hint,
    });
  throw new SkepError(
    'InvalidRequest',
    `'skep ${verb}' takes an application or a volume, but ${named.name} is a ${kindWord(named.kind)}`,
    {
      hint:
        named.kind === 'lrp'
          ? `to see its application and volumes: skep show ${shellWord(named.name)}`
          : hint,
    },
  );
}
