/** Starts a project's containers on a rig host as Docker Compose would, so that the tests do not need Compose. */

import { posix } from 'node:path';
import { shellWord } from '../../../src/base/core/text.ts';
import type { Rig } from '../rig.ts';

interface Service {
  readonly image: string;
  readonly command: readonly string[];
  readonly container_name?: string;
  readonly volumes?: readonly string[];
  readonly ports?: readonly string[];
  readonly networks?: readonly string[];
  readonly [key: string]: unknown;
}

export interface ComposeFile {
  readonly services: Readonly<Record<string, Service>>;
  readonly volumes?: Readonly<Record<string, { readonly driver_opts?: Readonly<Record<string, string>> }>>;
  readonly [key: string]: unknown;
}

export const writeCompose = (rig: Rig, host: string, directory: string, file: object) =>
  rig.must(
    host,
    `mkdir -p ${directory}; cat >${directory}/compose.yaml <<'END'\n${JSON.stringify(file)}\nEND`,
  );

/** Supports only the keys in `Service`, and external networks. */
export async function composeUp(rig: Rig, host: string, directory: string, file: ComposeFile): Promise<void> {
  await writeCompose(rig, host, directory, file);
  const project = posix.basename(directory);
  const mountOf = (line: string) =>
    line.startsWith('.') ? posix.join(directory, line) : line.replace(/^\w/, `${project}_$&`);

  for (const [name, { driver_opts: options = {} }] of Object.entries(file.volumes ?? {})) {
    const flags = Object.entries(options).map(
      ([key, value]) => `-o ${key}=${value.replace(/^\./, directory)}`,
    );
    await rig.must(host, `docker volume create ${flags.join(' ')} ${project}_${name}`);
  }

  for (const [name, service] of Object.entries(file.services)) {
    const { image, command, volumes = [], ports = [], networks = [] } = service;
    const labels = { project, service: name, 'project.working_dir': directory };
    const words = [
      `--name=${service.container_name ?? `${project}-${name}-1`}`,
      ...Object.entries(labels).flatMap(([key, value]) => ['-l', `com.docker.compose.${key}=${value}`]),
      ...volumes.flatMap((line) => ['-v', mountOf(line)]),
      ...ports.flatMap((line) => ['-p', line]),
      ...networks.flatMap((network) => ['--network', `name=${network},alias=${name}`]),
      image,
      ...command.map((word) => word.replaceAll('$$', '$')),
    ];
    await rig.must(host, `docker run -d --pull=never ${words.map(shellWord).join(' ')}`);
  }
}
