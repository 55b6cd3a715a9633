/** Resolves names of resources other than LRPs. For compatibility, an LRP takes precedence, even on a prefix match. */
import type { Named, NameKind } from '../../api/names.ts';
import { SkepError } from '../../base/core/errors.ts';
import { resolveName } from '../../client/names.ts';
import type { Cli } from '../session/cli.ts';
import { applicationHere } from './application-here.ts';
import { unlessNotFound } from './find-application.ts';

/** Finds a resource by its full name, or by its short name when run in its application's directory. */
export async function namedIfAny(
  cli: Cli,
  name: string,
  kinds?: readonly NameKind[],
): Promise<Named | undefined> {
  const application = await applicationHere(cli);
  return await unlessNotFound(resolveName(cli.client, name, { kinds, application, isWhole: true }, cli));
}

/** True if the name matches no LRP, is an ambiguous prefix, or is not a valid LRP name. */
export const isUnclearName = (error: unknown): error is SkepError =>
  error instanceof SkepError && ['InvalidRequest', 'ResourceNotFound'].includes(error.code);
