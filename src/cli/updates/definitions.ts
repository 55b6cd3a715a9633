/** Reads an LRP's definitions and looks them up by number. */

import type { LrpView } from '../../api/endpoints.ts';
import type { DefinitionView } from '../../api/updates/rollout-routes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { definitionBefore } from '../../wording/updates/definition-diff.ts';
import { parseWhole } from '../core/quantity.ts';
import { findLrp } from '../names/lookup.ts';
import type { Cli } from '../session/cli.ts';

export interface History {
  readonly lrp: LrpView;
  /** Sorted newest first. */
  readonly definitions: readonly DefinitionView[];
}

export async function readHistory(cli: Cli, name: string): Promise<History> {
  const lrp = await findLrp(cli, name);
  const { guid } = lrp.desired;
  const { client, signal } = cli;
  const { definitions } = await client.call('listDefinitions', { params: { guid } }, { signal });
  return { lrp, definitions };
}

export const parseNumber = (text: string): number => parseWhole('NUMBER', text, 1, 1_000_000_000);

/** Throws `ResourceNotFound` listing the available numbers. */
export function definitionWith({ lrp, definitions }: History, number: number): DefinitionView {
  const found = definitions.find((one) => one.number === number);
  if (found !== undefined) return found;
  const { guid } = lrp.desired;
  const numbers = definitions.map((one) => one.number).join(', ');
  throw new SkepError('ResourceNotFound', `${guid} has no version ${number}; available: ${numbers}`, {
    field: 'NUMBER',
    hint: `to list its versions: skep history ${guid}`,
  });
}

/** The currently desired definition. */
export const wantedDefinition = (history: History): DefinitionView =>
  definitionWith(history, history.lrp.desired.generation);

/** Returns the definition that `number` replaced, or throws `ResourceNotFound`. */
export function earlierDefinition({ lrp, definitions }: History, number: number): DefinitionView {
  const found = definitionBefore(definitions, number);
  if (found !== undefined) return found;
  const { guid } = lrp.desired;
  const [newest] = definitions;
  const failed =
    newest?.failed === undefined
      ? ''
      : `; to see what the failed update changed: skep diff ${guid} ${newest.number}`;
  throw new SkepError(
    'ResourceNotFound',
    `${guid} has no successfully deployed version earlier than version ${number}`,
    {
      hint: `to list versions: skep history ${guid}${failed}`,
    },
  );
}
