/** Runs `x-skep.build.command`: a builder of the user's choice, such as `pack`. */
import { stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { SkepError } from '../../base/core/errors.ts';
import { shellWord } from '../../base/core/text.ts';
import { dockerPlatform } from '../../compose/translate/build-platform.ts';
import type { Build } from '../../compose/translate/builds.ts';
import { splitImage } from '../../model/image-name.ts';
import type { Cli } from '../session/cli.ts';
import { confirm } from '../session/prompt.ts';
import { ask, type BuildOptions, failedBuild, runBuilder } from './build-docker.ts';

type Where = Pick<BuildOptions, 'folder' | 'platform'>;

/** A stable name, because builders key their cache on it. */
const outputOf = ({ image }: Build): string => `${splitImage(image).name}:skep-build`;

function callOf(build: Build, { folder, platform = dockerPlatform(process.arch) }: Where) {
  const words = (build.command ?? []).map((word) =>
    word.replaceAll('{image}', outputOf(build)).replaceAll('{platform}', platform),
  );
  return { words, platform, directory: resolve(folder, build.sources.context) };
}

/** The warning to show before the command runs. */
export function commandWarning(build: Build, where: Where): string {
  const { words, directory } = callOf(build, where);
  const line = words.map(shellWord).join(' ');
  return `to build ${build.service}, 'skep up' will run a command from the Compose file on this machine with your permissions. It runs in ${directory}: ${line}`;
}

export async function runBuildCommand(cli: Cli, build: Build, where: Where): Promise<void> {
  const { words, platform, directory } = callOf(build, where);
  const { service, tags } = build;
  if ((await stat(directory).catch(() => undefined))?.isDirectory() !== true)
    throw new SkepError('InvalidRequest', `build context ${directory} for ${service} is not a directory`);
  // Newlines in the command must not be able to forge lines of Skep's output.
  cli.warn(`Warning: ${commandWarning(build, where)}`);
  await confirm(cli, 'Run it?');
  const output = outputOf(build);
  // Remove the previous image, or it would be reused if the builder sends its output elsewhere.
  await ask(cli, ['image', 'rm', '--force', '--no-prune', '--', output]);
  const env = { DOCKER_DEFAULT_PLATFORM: platform };
  const { code } = await runBuilder(cli, words, { folder: directory, env });
  if (code !== 0) throw failedBuild(`the build command for ${service}`, code);
  for (const tag of tags) {
    if ((await ask(cli, ['image', 'tag', '--', output, tag])) !== undefined) continue;
    throw new SkepError(
      'InvalidRequest',
      `the build command for ${service} succeeded, but Docker on this machine cannot tag ${output} as ${tag}`,
      { hint: 'the command must load {image} into the local Docker engine, not push it to a registry' },
    );
  }
}
