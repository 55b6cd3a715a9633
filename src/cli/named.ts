/** What a name means that is no LRP. An LRP counts first, as in every release, also by the beginning of its name. */
import type { Named, NameKind } from '../api/names.ts';
import { SkepError } from '../base/core/errors.ts';
import { resolveName } from '../client/names.ts';
import { ifAny } from './applications/find.ts';
import { applicationHere } from './applications/here.ts';
import type { Cli } from './cli.ts';

/** By its whole name, or by its short one in the directory of its application. */
export async function namedIfAny(
  cli: Cli,
  name: string,
  kinds?: readonly NameKind[],
): Promise<Named | undefined> {
  const application = await applicationHere(cli);
  return await ifAny(resolveName(cli.client, name, { kinds, application, isWhole: true }, cli));
}

/** No LRP has the name, several begin so, or it cannot be that of an LRP. */
export const isUnclearName = (error: unknown): error is SkepError =>
  error instanceof SkepError && ['InvalidRequest', 'ResourceNotFound'].includes(error.code);
