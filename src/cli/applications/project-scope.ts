/** Compose acts only on the enabled services of its files, whereas Skep's commands cover a whole application. */

import type { ApplicationView } from '../../api/applications/application-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { someOf } from '../../base/core/text.ts';
import { taskCopyName } from '../../model/tool.ts';
import { applicationHere } from '../names/application-here.ts';
import { Option } from '../parsing/command.ts';
import type { Cli } from '../session/cli-parts.ts';
import { confirmSideEffect } from '../session/prompt.ts';

export interface ScopeFlag {
  readonly onlyEnabled?: boolean;
  readonly plan?: boolean;
}

export const scopeOption = (): Option =>
  new Option(
    '--only-enabled',
    'skip services that are not in the Compose files, or whose profile is not enabled',
  );

/** Undefined unless the application's Compose files are here and can be read. */
async function namesInFiles(cli: Cli, { name }: ApplicationView) {
  if ((await applicationHere(cli)) !== name) return undefined;
  const { serviceNamesHere } = await import('./project-files.ts');
  return serviceNamesHere(cli.io.env, cli.project);
}

/** Applies `--only-enabled`. Without it, warns if the command covers services that Compose would skip. */
export async function limitScope(
  cli: Cli,
  view: ApplicationView,
  verb: 'start' | 'stop' | 'restart' | 'down',
  flags: ScopeFlag,
): Promise<ApplicationView> {
  const names = await namesInFiles(cli, view);
  if (names === undefined && flags.onlyEnabled)
    throw new SkepError('InvalidRequest', `--only-enabled requires the Compose files of ${view.name}`, {
      hint: 'run the command in the project directory, or put -f FILE before the command',
    });
  if (names === undefined) return view;

  const enabled = [...names.active, ...[...names.active, ...names.inactive].map(taskCopyName)];
  const others = view.services.filter(({ name }) => !enabled.includes(name));
  const skipped = others.filter(
    ({ name }) => flags.onlyEnabled || (verb === 'start' && names.inactive.includes(name)),
  );
  for (const { name, guid, wanted } of flags.onlyEnabled ? [] : skipped)
    if (wanted === 0)
      cli.note(`${name} is skipped because its profile is not enabled. To start it: skep start ${guid}`);

  const extra = others
    .filter((one) => !skipped.includes(one) && (verb === 'start') === (one.wanted === 0))
    .map(({ name }) => name);
  const warning = `unlike in Compose, this command also affects services that the Compose files do not enable: ${someOf(extra, 10)}. To skip them, add --only-enabled`;
  // `stop` and `down` always prompt anyway.
  if (extra.length > 0 && (verb === 'start' || verb === 'restart'))
    await confirmSideEffect(cli, warning, flags);
  else if (extra.length > 0) cli.warn(`Warning: ${warning}`);

  return { ...view, services: view.services.filter((one) => !skipped.includes(one)) };
}
