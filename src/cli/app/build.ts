/** Builds the images of an application with this machine's Docker, and sends them to the cells. */
import { spawn } from 'node:child_process';
import type { Build } from '../../app/core/translate/builds.ts';
import { errnoOf } from '../../base/core/errno.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import { fullImageName, splitImage } from '../../model/image-name.ts';
import type { Cli } from '../cli.ts';
import { escapeLines, escapeText } from '../core/escape.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { pushAll } from '../image/push.ts';
import type { Loaded } from './load.ts';

const buildMaxMs = 6 * 3_600_000;
const inspectMaxMs = 60_000;

/**
 * Returns the application with the names that its images have in the cluster. Such a name depends on the content, so a
 * build that changes nothing replaces no instance.
 * @param isPlan nothing is built or sent. The plan counts with the last build of this machine
 */
export async function buildImages(
  cli: Cli,
  loaded: Loaded,
  { isPlan }: { isPlan: boolean },
): Promise<ApplicationSpec> {
  const { spec, builds, reading } = loaded;
  if (spec === undefined || reading === undefined)
    throw new SkepError('InvalidRequest', 'the files were refused');
  // A build takes long, so it begins only when the cluster answers.
  if (!isPlan && builds.length > 0) await cli.client.call('version', {}, { signal: cli.signal });
  const names = new Map<string, string>();
  // A service without `build` may name the image of one that has it.
  const built = new Map<string, string>();
  for (const build of builds) {
    const { service, image } = build;
    if (isPlan)
      cli.note(
        escapeText(`skep up builds ${image} first. If that changes the image, it updates ${service} too.`),
      );
    else await run(cli, build, reading.folder);
    const id = await idOf(cli, image);
    if (id === undefined && isPlan) continue;
    if (id === undefined) throw new SkepError('Internal', `docker built ${image}, but does not list it`);
    const name = `${splitImage(image).name}:built-${id}`;
    const isSent = isPlan || [...names.values()].includes(name);
    // Standard output belongs to the plan.
    const aside: Cli = { ...cli, format: 'table', print: cli.note };
    if (!isSent && (await pushAll(aside, { image }, { as: name })) !== exitCodes.done)
      throw new SkepError('Unavailable', `some cells did not get ${name}, so the application stays as it is`);
    names.set(service, name);
    built.set(fullImageName(image), name);
  }
  const services = spec.services.map((one) => ({
    ...one,
    lrp: {
      ...one.lrp,
      image: names.get(one.name) ?? built.get(fullImageName(one.lrp.image)) ?? one.lrp.image,
    },
  }));
  return { ...spec, services };
}

async function run(cli: Cli, { service, image, args, input, env }: Build, folder: string): Promise<void> {
  cli.note(escapeText(`Building ${image} for ${service}`));
  let last = '';
  const onOutput = (text: string): void => {
    last = (last + text).slice(-4_096);
    if (cli.flags.quiet !== true) cli.io.stderr.write(escapeLines(text));
  };
  // An attestation holds the time, and would make each build a new image.
  const variables = { ...env, BUILDX_NO_DEFAULT_ATTESTATIONS: '1', BUILDKIT_PROGRESS: 'plain' };
  const code = await docker(cli, ['build', ...args], {
    folder,
    input,
    env: variables,
    maxMs: buildMaxMs,
    onOutput,
  });
  if (code === 0) return;
  if (cli.flags.quiet === true) cli.warn(escapeLines(last.trimEnd()));
  const how = code === null ? 'was stopped, or took more than 6 hours' : `ended with status ${code}`;
  throw new SkepError('Internal', `docker build for ${service} ${how}, so the application stays as it is`);
}

async function idOf(cli: Cli, image: string): Promise<string | undefined> {
  let output = '';
  const onOutput = (text: string): void => void (output += text);
  const args = ['image', 'inspect', '--format={{.Id}}', '--', image];
  const code = await docker(cli, args, { maxMs: inspectMaxMs, onOutput }).catch(() => null);
  cli.signal.throwIfAborted();
  return code === 0 ? /^(?:sha256:)?([a-f\d]{12})/m.exec(output)?.[1] : undefined;
}

interface DockerCall extends Partial<Pick<Build, 'input' | 'env'>> {
  readonly folder?: string;
  readonly maxMs: number;
  onOutput(text: string): void;
}

/** Returns the exit status. Null: a signal ended it. */
function docker({ io, signal }: Cli, args: readonly string[], call: DockerCall): Promise<number | null> {
  const child = spawn('docker', args, {
    cwd: call.folder || '.',
    env: { ...io.env, ...call.env },
    signal,
    timeout: call.maxMs,
  });
  // It may end without reading.
  child.stdin.on('error', () => undefined).end(call.input);
  for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', call.onOutput);
  const hint = 'install Docker, or build elsewhere and name the result under `image`';
  const missing = new SkepError('InvalidRequest', '`build` needs the program docker on this machine', {
    hint,
  });
  return new Promise((resolve, reject) => {
    child.on('error', (error) => reject(errnoOf(error) === 'ENOENT' ? missing : error)).on('close', resolve);
  });
}
