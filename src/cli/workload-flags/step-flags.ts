/** Builds common step trees from `--download`, `--setup` and `--upload`. */

import { SkepError } from '../../base/core/errors.ts';
import {
  type DownloadStep,
  inOrder,
  isPlainSetup,
  mergedSetup,
  type RunStep,
  type Step,
  stepsOf,
  type UploadStep,
} from '../../model/step-tree.ts';
import { type Command } from '../parsing/command.ts';
import { collect } from '../parsing/flags.ts';

export interface StepFlags {
  readonly download?: readonly string[];
  readonly setup?: readonly string[];
}

export const withStepFlags = (command: Command): Command =>
  command
    .option(
      '--download <url:path>',
      'download a tar, tgz or zip archive and extract it to PATH before starting; append ,sha256=SUM to verify it',
      collect,
    )
    .option(
      '--setup <command>',
      'setup command to run after the downloads and before the main command',
      collect,
    );

export const withUploadFlag = (command: Command): Command =>
  command.option(
    '--upload <file=url>',
    'POST a file to URL after the command succeeds; use FILE=PUT:URL for PUT',
    collect,
  );

const wrong = (flag: string, wanted: string): SkepError =>
  new SkepError('InvalidRequest', `${flag} requires ${wanted}`, { field: flag });

function parseDownload(text: string): DownloadStep {
  const [, rest = text, algorithm, sum] = /^(.*),(\w+)=([^/]*)$/s.exec(text) ?? [];
  const [, from, to] = /^(.+):(\/(?!\/).*)$/s.exec(rest) ?? [];
  if (from === undefined || to === undefined)
    throw wrong('--download', 'a URL and a directory, such as https://files.example/app.tgz:/app');
  return { kind: 'download', from, to, ...(algorithm && { checksum: `${algorithm}:${sum}` }) };
}

/** Simple commands run without a shell, so they work in images that have none. */
function parseSetup(text: string): RunStep {
  const [path = '', ...args] = text.trim().split(/ +/);
  if (path === '') throw wrong('--setup', "a command such as 'pip install -r requirements.txt'");
  const isPlain = /^[\w./-]+( [\w ./:,=@%+-]*)?$/.test(text.trim());
  if (isPlain && ['cd', 'export', 'source', '.', 'umask'].includes(path))
    throw new SkepError(
      'InvalidRequest',
      `--setup: ${path} has no effect on the commands that run after it`,
      {
        field: '--setup',
        hint: `combine the commands, as in --setup '${path} … && make', or use --workdir or -e`,
      },
    );
  return isPlain ? { kind: 'run', path, args } : { kind: 'run', path: 'sh', args: ['-c', text] };
}

function parseUpload(text: string): UploadStep {
  const [, from, put, to] = /^(\/.*?)=(PUT:)?(https?:\/\/.+|\$\{.+)$/s.exec(text) ?? [];
  if (from === undefined || to === undefined)
    throw wrong('--upload', 'a file and a URL, such as /out/report.pdf=https://files.example/reports');
  return { kind: 'upload', from, to, ...(put && { method: 'PUT' }) };
}

export function setupOf({ download = [], setup = [] }: StepFlags): { readonly setup?: Step } {
  const tree = inOrder([...download.map(parseDownload), ...setup.map(parseSetup)]);
  return tree === undefined ? {} : { setup: tree };
}

export const uploadsOf = (uploads: readonly string[] | undefined): { readonly main?: Step } =>
  uploads === undefined
    ? {}
    : { main: { kind: 'serial', actions: [{ kind: 'run' }, ...uploads.map(parseUpload)] } };

/**
 * Returns the setup after `skep update`, or null if no steps remain. Downloads and commands are replaced independently.
 * @param removed the step kinds removed with `--no-…`
 */
export function changedSetup(
  before: Step | undefined,
  given: Step | undefined,
  removed: readonly string[],
): Step | null {
  const replaced = new Set([...removed, ...stepsOf(given).map(({ kind }) => kind)]);
  if (!isPlainSetup(before) && replaced.size < 2)
    throw new SkepError(
      'InvalidRequest',
      'the existing setup uses nested steps, which flags cannot change individually',
      {
        hint: 'edit the file that defines the service, or add --no-download --no-setup to replace the whole setup',
      },
    );
  return mergedSetup(before, given, removed) ?? null;
}
