/** `skep image push` and `skep image load`: send images to cells. */

import { type PushQuery, pushQuerySchema } from '../../api/images/image-copies.ts';
import { validate } from '../../api/validation.ts';
import { SkepError } from '../../base/core/errors.ts';
import { formatBytes, plural } from '../../base/core/text.ts';
import { ImageWire, sendImage, type WireMessage } from '../../base/image-wire.ts';
import { bytesOf, distinctLayers, type ImageArchive, type SavedImage } from '../../model/image-content.ts';
import { fullImageName, isExact } from '../../model/image-name.ts';
import { imageProblem } from '../../model/image-reference.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { Command, Option } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, isMachineOutput, printData, runCli } from '../session/cli.ts';
import type { CliProcess, ImageSource } from '../terminal/io.ts';

const manual = `
The image is sent to every host running another version of it, and to at least two hosts.
Other hosts copy it from those on demand. Only missing layers are transferred. If the
command is interrupted, run it again to resume.

Services are not restarted. To deploy the image, run: skep update NAME --image IMAGE

Examples:`;

interface Flags {
  readonly as?: string;
  readonly host?: string[];
  readonly all?: boolean;
}

export function pushCommand(host: CliProcess): Command {
  const command = new Command('push')
    .summary('push a local image to hosts')
    .description('Pushes an image from your local container engine to the hosts that need it.')
    .argument('<image>', "local image, as shown by 'docker images'")
    .details(`${manual}\n  $ skep image push web:2\n  $ skep image push web:dev --as web:3 --all`);
  return sending(host, command, (image) => ({ image }));
}

export function loadCommand(host: CliProcess): Command {
  const command = new Command('load')
    .summary('load images from an archive onto hosts')
    .description('Sends the images in an archive to the hosts that need them.')
    .argument('<file>', "'docker save' or OCI archive (plain, gzip or zstd), or - for standard input")
    .details(
      `${manual}\n  $ skep image load web.tar.gz\n  $ ssh build docker save web:2 | skep image load -`,
    );
  return sending(host, command, (file) => ({ file }));
}

function sending(host: CliProcess, command: Command, sourceOf: (word: string) => ImageSource): Command {
  command
    .option('--as <image>', 'image name to use in the cluster')
    .addOption(
      new Option('--host <name>', 'send the image to this host (repeatable)').argParser(
        (cell, cells?: string[]) => [...(cells ?? []), cell],
      ),
    )
    .addOption(new Option('--all', 'send the image to all hosts').conflicts('host'))
    .action((word: string, flags: Flags) =>
      runCli(host, command, (cli) => pushAll(cli, sourceOf(word), flags)),
    );
  return withGlobals(command);
}

export async function pushAll(cli: Cli, source: ImageSource, flags: Flags): Promise<number> {
  const { signal } = cli;
  const given = 'image' in source ? source.image : undefined;
  const name = flags.as ?? given;
  // Reading an image is slow, so validate everything else first.
  checkSource(cli, source);
  if (name !== undefined) queryOf(name, flags);
  await cli.client.call('version', {}, { signal });
  for (const id of flags.host ?? []) await cli.client.call('getCell', { params: { id } }, { signal });
  cli.note(`Reading ${given ?? 'the archive'}`);
  const archive = await cli.io.openImages(source, signal);
  try {
    const results: Pushed[] = [];
    for (const [image, platforms] of byName(archive.images, name)) {
      const pushed = await pushFitting(cli, queryOf(image, flags), platforms, archive);
      results.push(pushed);
      tell(cli, pushed);
    }
    if (isMachineOutput(cli)) await printData(cli, results);
    const hasFailed = results.some(({ cells }) => cells.some(({ error }) => error !== undefined));
    if (hasFailed)
      cli.warn('To retry the push to these hosts, run the command again. Only missing layers are sent.');
    return hasFailed ? exitCodes.failed : exitCodes.done;
  } finally {
    await archive.close();
  }
}

function checkSource({ io }: Cli, source: ImageSource): void {
  if ('image' in source) {
    const problem = imageProblem(source.image);
    if (problem !== undefined) throw new SkepError('InvalidRequest', `image "${source.image}" ${problem}`);
  } else if (source.file === '-' && io.stdin.isTTY === true) {
    throw new SkepError('InvalidRequest', 'cannot read an image archive from a terminal', {
      hint: 'specify a file, or run: docker save IMAGE | skep image load -',
    });
  }
}

const nameIt = { hint: 'specify a name: --as web:2' };

function queryOf(image: string, { host: cell = [], all = false }: Flags): PushQuery {
  if (isExact(image) || /^[a-f0-9]{12,}$/.test(image)) {
    throw new SkepError(
      'InvalidRequest',
      `image ${image} requires a name and tag to be used in the cluster`,
      nameIt,
    );
  }
  return validate(pushQuerySchema, { image, cell, all: String(all) }, 'push');
}

/** One name may have an image for each platform. */
function byName(images: readonly SavedImage[], given: string | undefined): [string, readonly SavedImage[]][] {
  if (given !== undefined) {
    const count = new Set(images.map(({ id }) => id)).size;
    if (count === new Set(images.map(({ platform }) => platform)).size) return [[given, images]];
    throw new SkepError('InvalidRequest', `--as requires a single image, but the archive contains ${count}`, {
      hint: 'remove --as, or save only one image',
    });
  }
  const nameless = images.find(({ names }) => names.length === 0);
  if (nameless !== undefined)
    throw new SkepError(
      'InvalidRequest',
      `image ${nameless.id.slice(7, 19)} has no name in the archive`,
      nameIt,
    );
  const named = images.flatMap((image) => image.names.map((name) => ({ name, image })));
  return [...Map.groupBy(named, ({ name }) => fullImageName(name))].map(([full, all]) => [
    all[0]?.name ?? full,
    all.map(({ image }) => image),
  ]);
}

interface Pushed {
  readonly image: string;
  readonly id: string;
  readonly bytes: number;
  /** Includes the number of bytes each cell received. */
  readonly cells: readonly Omit<WireMessage<'cell'>, 'kind'>[];
}

/** Enough retries to outlast a leader election or a server restart. */
const triesMax = 6;
const retryMs = 2_000;

/** Sends the first image that the cells can run, and resumes when the connection is lost. */
async function pushFitting(
  cli: Cli,
  query: PushQuery,
  platforms: readonly SavedImage[],
  archive: ImageArchive,
): Promise<Pushed> {
  let refusal: unknown;
  for (const image of platforms) {
    for (let tries = 1; ; tries++) {
      try {
        return await push(cli, query, image, archive);
      } catch (error) {
        refusal = error;
        if (!(error instanceof SkepError) || cli.signal.aborted) throw error;
        if (error.field === 'platform') break;
        // The server may time out while the engine reads a previously skipped layer. That layer is ready for the retry.
        if (!['Unavailable', 'Timeout'].includes(error.code) || tries >= triesMax) throw error;
        cli.note(`Retrying: ${error.message}`);
        await cli.io.clock.sleep(retryMs, cli.signal);
      }
    }
  }
  throw refusal;
}

async function push(cli: Cli, query: PushQuery, image: SavedImage, archive: ImageArchive): Promise<Pushed> {
  const { client, io, signal } = cli;
  const wire = new ImageWire(await client.openPush(query, { signal }), client.address, io.clock, signal);
  const cells: Pushed['cells'][number][] = [];
  const isLive = io.stderr.isTTY === true && cli.flags.quiet !== true;
  const draw = (line: string): void => void io.stderr.write(`\r\u001b[K${line}`);
  let shownAt = -Infinity;
  const onProgress = (bytes: number, total: number): void => {
    if (bytes < total && io.clock.monotonic() - shownAt < (isLive ? 200 : 5_000)) return;
    shownAt = io.clock.monotonic();
    const line =
      bytes < total
        ? `Sending ${formatBytes(bytes)} of ${formatBytes(total)}`
        : `Sent ${formatBytes(total)}; extracting on the hosts`;
    if (isLive) draw(line);
    else cli.note(line);
  };
  try {
    await wire.use(() =>
      sendImage(wire, image, archive, { onProgress, onCell: ({ kind: _, ...end }) => void cells.push(end) }),
    );
  } finally {
    if (isLive) draw('');
  }
  return { image: query.image, id: image.id, bytes: bytesOf(distinctLayers(image.layers)), cells };
}

function tell(cli: Cli, { image, id, bytes, cells }: Pushed): void {
  for (const { cellId, bytes: got, error } of cells) {
    if (error !== undefined) cli.warn(`  ${cellId} failed: ${error}`);
    else
      cli.note(
        `  ${cellId} ${got === 0 ? 'already had all layers' : `received ${formatBytes(got)} of ${formatBytes(bytes)}`}`,
      );
  }
  const done = cells.filter(({ error }) => error === undefined).length;
  if (done === 0) cli.warn(`No host received ${image}. The tag was not updated in the cluster.`);
  else if (cli.format === 'name') cli.print(image);
  else if (!isMachineOutput(cli))
    cli.print(
      `${image} (${id.slice(7, 19)}) is on ${done < cells.length ? `${done} of ` : ''}${plural(cells.length, 'host')}.`,
    );
}
