/** Redacts start errors for viewers, because the engine quotes any input that it rejects. */
import type { ContainerOptions } from '../../model/container-options.ts';
import { passwordsOfCommand } from '../../model/passwords.ts';
import { withoutQuotedOptions } from '../../model/quoted-options.ts';
import { shownLine } from '../../model/shown-command.ts';
import type { Volume } from '../../model/volume.ts';
import type { EnvVar } from '../../model/workload.ts';
import { type Hide, hiderOf, spelledIn, type Work } from './hide-secrets.ts';

export interface WithOptions extends Pick<ContainerOptions, 'logging'>, Work {
  readonly env: readonly EnvVar[];
  readonly sidecars?: readonly WithOptions[] | undefined;
}

/** An engine error may quote one option from `a=1,b=2`, just its value, or a single word of the value. */
const partsOf = (option: string): string[] => [
  option,
  ...option.split(',').flatMap((piece) => {
    const value = piece.replace(/^.*?=/, '');
    return [piece, value, ...(value.match(/\w{6,}/g) ?? [])];
  }),
];

/**
 * Host paths stay visible: viewers can see them anyway, and errors need them. A network share starts with two slashes.
 */
const isHostPath = (name: string, value: string): boolean => name === 'device' && /^\/(?!\/)/.test(value);

/** @param volumes the volumes that the workload mounts */
export function optionHider(work: WithOptions, volumes: readonly Pick<Volume, 'driver'>[]): Hide {
  const { env, logging } = work;
  const options = [
    ...Object.entries(logging?.options ?? {}),
    ...volumes.flatMap(({ driver }) =>
      Object.entries(driver?.options ?? {}).filter(
        ([name, value]) => name !== 'type' && !isHostPath(name, value),
      ),
    ),
  ];
  const hide = hiderOf([
    ...options.flatMap(([name, value]) =>
      partsOf(value).map((text) => ({ kind: 'option', name, text, isRef: true })),
    ),
    ...env.map(({ name, value }) => ({ kind: 'variable', name, text: `${name}=${value}`, isRef: true })),
  ]);
  const hideLine = lineHider(work);
  return (text) => withoutQuotedOptions(hide(hideLine(text)));
}

/** The engine quotes a program that it cannot find, which may mistakenly be a whole command line. */
function lineHider(work: Work): Hide {
  const [line = ''] = [...(work.entrypoint ?? []), ...(work.action?.args ?? [])];
  const forms = /\s/.test(line) ? [line, JSON.stringify(line).slice(1, -1)] : [];
  return (text) => forms.reduce((rest, form) => rest.replaceAll(form, () => shownLine([line])), text);
}

/** Redacts the output of a command inside an instance, where the engine also reports a missing program. */
export function ownCommandHider(work: Work): Hide {
  const [hideLine, hide] = [lineHider(work), hiderOf(spelledIn(work))];
  return (text) => hide(hideLine(text));
}

/** Redacts the output of a pre- or post-backup command. Viewers cannot see the command, but its errors may quote it. */
export const commandHider = (line: string): Hide =>
  hiderOf(passwordsOfCommand(line).map((text) => ({ kind: 'password', name: 'of the command', text })));
