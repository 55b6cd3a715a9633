/** `skep edit`: opens an LRP or application in the user's editor, in the same format as `e` in the terminal UI. */
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { SkepError } from '../../base/core/errors.ts';
import {
  changesNothing,
  type Edited,
  type EditProblem,
  editedText,
  readEdited,
  withoutProblem,
  withProblems,
} from '../../client/core/edit-text.ts';
import { editorOf, editText } from '../../client/editor.ts';
import {
  fileOf,
  findingText,
  overtakenTexts,
  readFile,
  refusalsOf,
} from '../../compose/export/edited-file.ts';
import type { DesiredLrp, DesiredLrpUpdate } from '../../model/desired-lrp.ts';
import { type ApplyFlags, planAndApply } from '../applications/apply.ts';
import { commandFor } from '../core/by-kind.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { here } from '../names/application-here.ts';
import { findApplication } from '../names/find-application.ts';
import { findLrp } from '../names/lookup.ts';
import { Command, planOption } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { untilOption } from '../progress/until-flag.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import { confirm, mayAsk } from '../session/prompt.ts';
import * as yaml from '../session/yaml.ts';
import type { CliProcess } from '../terminal/io.ts';
import { carryOut } from '../updates/begin.ts';
import { findNamed, manualOf } from './any-name.ts';

const manual = `
Skep uses SKEP_EDITOR, VISUAL or EDITOR, falling back to vi. A service opens as YAML, and
deleting a line resets that setting to its default. An application opens as a Compose file
generated from its running configuration. Your own Compose file is not modified, so the next
'skep up' reverts the edit.

When you save, Skep shows the plan and asks for confirmation. If the file is invalid, the
editor reopens with the error above the affected line. Edits that were not applied are saved
to a file.
`;

export function editCommand(host: CliProcess): Command {
  const command: Command = new Command('edit')
    .description('Opens a service or application in your editor, then previews and applies your changes.')
    .argument('[name]', 'full name (default: the application in the current directory)')
    .addOption(planOption())
    .option('--message <text>', 'message to record in the deployment history')
    .option('--delete-data', 'discard data in anonymous volumes without prompting')
    .addOption(untilOption())
    .option('-d, --detach', 'return immediately and continue in the background')
    .details(manual + manualOf('edit shop_web', 'edit shop', 'edit shop --plan'))
    .action((name: string | undefined, flags: ApplyFlags) =>
      runCli(host, command, async (cli) => {
        const named = await findNamed(cli, name ?? here, true);
        if (named.kind === 'app')
          return await edit(cli, await applicationText(cli, named.name, flags), flags);
        if (named.kind !== 'lrp') return { words: commandFor('edit', named) };
        if (named.index === undefined) return await edit(cli, await lrpText(cli, named.name, flags), flags);
        throw new SkepError(
          'InvalidRequest',
          'cannot edit a single instance: all instances of a service share the same configuration',
          {
            hint: `skep edit ${named.name}`,
          },
        );
      }),
    );
  return withGlobals(command);
}

interface Editable {
  readonly original: string;
  /** Returns validation problems, a function that applies the edit, or undefined if nothing changed. */
  read(text: string): readonly EditProblem[] | (() => Promise<number>) | undefined;
}

async function edit(cli: Cli, editable: Editable, { plan }: ApplyFlags): Promise<number> {
  const draft = { text: editable.original };
  let isApplied = false;
  try {
    const apply = await editUntilReadable(cli, editable, draft);
    if (apply === undefined) cli.note('Nothing was changed.');
    const code = (await apply?.()) ?? exitCodes.done;
    isApplied = apply === undefined || (code === exitCodes.done && plan !== true);
    return code;
  } finally {
    if (!isApplied && draft.text !== editable.original) keepText(cli, draft.text);
  }
}

/** @param draft updated each time the user saves */
async function editUntilReadable(cli: Cli, editable: Editable, draft: { text: string }) {
  const editor = editorOf(cli.io.env);
  if (editor === 'vi' && cli.io.stdin.isTTY !== true)
    throw new SkepError('InvalidRequest', 'the editor needs a terminal', {
      hint: "in a script, use 'skep update' or 'skep up'",
    });
  for (let shown = draft.text; ; ) {
    const saved = withoutProblem((await editText(editor, shown, '.yaml')) ?? shown);
    const isSame = saved === draft.text;
    draft.text = saved;
    const read = saved === editable.original ? undefined : editable.read(saved);
    if (read === undefined || typeof read === 'function') return read;
    if (isSame || !mayAsk(cli) || cli.signal.aborted)
      throw new SkepError(
        'InvalidRequest',
        read.map(({ line, problem }) => `line ${line + 1}: ${problem}`).join('\n'),
      );
    shown = withProblems(saved, read);
  }
}

/** Only its owner can read the file, because variables may hold passwords. */
function keepText({ io, warn }: Cli, text: string): void {
  const path = join(tmpdir(), `skep-edit-${io.newRequestId()}.yaml`);
  io.writeSecret(path, text);
  warn(`Your edits are saved in ${path}`);
}

async function applicationText(cli: Cli, name: string, flags: ApplyFlags): Promise<Editable> {
  const began = await cli.client.call('getApplicationSpec', { params: { name }, query: {} }, cli);
  return {
    original: fileOf(began.spec),
    read(text) {
      const { spec, findings } = readFile(name, text);
      if (spec === undefined) return refusalsOf(findings);
      return async () => {
        const { revision } = await findApplication(cli, name);
        for (const one of findings) cli.warn(`line ${one.line}: ${findingText(one)}`);
        for (const warning of overtakenTexts(began.revision, revision)) cli.warn(warning);
        return await planAndApply(cli, name, { spec }, flags);
      };
    },
  };
}

async function lrpText(cli: Cli, name: string, flags: ApplyFlags): Promise<Editable> {
  const { desired } = await findLrp(cli, name);
  return {
    original: editedText(desired, yaml),
    read(text) {
      const read = readEdited(text, desired, yaml);
      if ('problem' in read) return [read];
      return changesNothing(read) ? undefined : () => changeLrp(cli, desired, read, flags);
    },
  };
}

/** Sends only the edited fields, so concurrent changes to other fields are preserved. */
async function changeLrp(cli: Cli, desired: DesiredLrp, edited: Edited, flags: ApplyFlags): Promise<number> {
  const { guid, generation } = desired;
  const { routes, annotation, ...light } = edited.light;
  const { change, everyCell } = edited;
  const isUpdate = !changesNothing({ ...edited, light });
  if ((await findLrp(cli, guid)).desired.generation !== generation)
    cli.warn(
      `${guid} was updated while you were editing it. The plan compares your edits with the latest version.`,
    );
  const body = { change, everyCell, message: flags.message, ...light };
  const code = isUpdate ? await carryOut(cli, guid, body, flags) : exitCodes.done;
  if (code !== exitCodes.done || (routes ?? annotation) === undefined) return code;
  await changeNotes(cli, desired, { routes, annotation }, flags);
  if (isMachineOutput(cli) && !isUpdate) await printData(cli, { guid, routes, annotation });
  return code;
}

/**
 * Sets `routes` and `annotation`. They are only metadata for other programs, so a rolling update does not accept them.
 */
async function changeNotes(
  cli: Cli,
  desired: DesiredLrp,
  body: Pick<DesiredLrpUpdate, 'routes' | 'annotation'>,
  { plan }: ApplyFlags,
): Promise<void> {
  const { guid } = desired;
  const fields = (['routes', 'annotation'] as const).filter((field) => body[field] !== undefined);
  for (const field of fields)
    cli.note(`${field}: ${JSON.stringify(desired[field])} -> ${JSON.stringify(body[field])}`);
  if (plan === true) return;
  await confirm(cli, `Change the ${fields.join(' and the ')} of ${guid}?`);
  await cli.client.call('updateLrp', { params: { guid }, body }, cli);
}
