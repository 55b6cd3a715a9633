/** Runs hand-back steps as root on the host that ran the Compose project, locally or over SSH. */

import { Writable } from 'node:stream';
import { SkepError } from '../../../base/core/errors.ts';
import { readJson } from '../../../base/core/read-json.ts';
import { shellWord } from '../../../base/core/text.ts';
import { hostBootHere } from '../../../base/host-boot.ts';
import { inLines } from '../../../base/run-program.ts';
import {
  type Step,
  type StepReply,
  type StepRequest,
  type StepResult,
  stepReplySchema,
} from '../../../compose/hand-back/steps.ts';
import { outerOf } from '../../../model/address.ts';
import type { MigratedMount, Migration } from '../../../model/migration.ts';
import type { VolumeId } from '../../../model/volume-use.ts';
import { script } from '../../hosts/core/scripts.ts';
import { loginsOf } from '../../hosts/logins.ts';
import { Option } from '../../parsing/command.ts';
import type { Cli } from '../../session/cli.ts';
import { openLocal, openRemote, type Remote } from '../../ssh/ssh.ts';
import { readExport } from '../../volumes/archive.ts';

/** Exports and the steps' own waits have shorter timeouts. */
const stepDeadlineMs = 48 * 3_600_000;

export const sshOption = (): Option =>
  new Option(
    '--ssh <destination>',
    "SSH login for the original host (default: the one used by 'skep host add')",
  );

export interface OriginalHost {
  run(migration: Migration, step: Exclude<Step, { action: 'stage' }>): Promise<StepResult>;
  /** Copies a volume to a staging directory beside the mount's source. */
  stage(migration: Migration, mount: MigratedMount): Promise<void>;
  close(): void;
}

/** There is no container to pause, so the export gets the highest pause limit. */
export const readStoppedVolume = (cli: Cli, id: VolumeId) =>
  readExport(cli, { ...id, pauseLimitMs: 3_600_000 });

/** The lock waits for a step that has outlived an interrupted command. */
const stepScript = (name: string): string =>
  script(`exec 9>"$root/run/"${shellWord(`skep-hand-back-${name}.lock`)}
flock -w 60 9 || { echo 'another hand-back is still running' >&2; exit 1; }
[ -e "$current/skep.mjs" ] || unset -f skep
skep hand-back-step`);

export async function openOriginalHost(
  cli: Cli,
  { host }: Migration,
  ssh: string | undefined,
): Promise<OriginalHost> {
  const { clusterId, servers } = await cli.client.call('status', {}, cli);
  const { presence } = await cli.client.call('getCell', { params: { id: host } }, cli);
  const place = { hostBoot: presence.hostBoot ?? '', volumeDir: presence.volumeDisk?.folder };

  const isHere = ssh === undefined && place.hostBoot === hostBootHere();
  const destination = ssh ?? loginsOf(cli.io, clusterId).get(host) ?? `root@${outerOf(presence)}`;
  const remote = await (isHere ? openLocal(cli) : openRemote(cli, destination)).catch((error: unknown) => {
    if (!(error instanceof SkepError) || cli.signal.aborted) throw error;
    throw new SkepError(
      error.code,
      `cannot become root on ${isHere ? host : destination}: ${error.message}`,
      {
        hint: `${error.hint ? `${error.hint}. ` : ''}To use another login, add --ssh USER@ADDRESS`,
      },
    );
  });

  // Root on a server can export volumes itself, so the data need not pass through the user's machine.
  const isRelayed = isHere || !servers.some(({ server }) => server === host);
  return {
    run: (migration, step) => sendStep(cli, remote, { ...place, migration, step }),
    async stage(migration, { source, volume }) {
      const archive = isRelayed
        ? readStoppedVolume(cli, { domain: migration.name, name: volume })
        : undefined;
      await sendStep(
        cli,
        remote,
        { ...place, migration, step: { action: 'stage', source, isRelayed } },
        archive,
      );
    },
    close: () => remote.close(),
  };
}

async function sendStep(
  cli: Cli,
  remote: Remote,
  request: StepRequest,
  archive?: AsyncIterable<Uint8Array>,
): Promise<StepResult> {
  const { name, host } = request.migration;

  // An export can fail after sending a well-formed archive, so the host's success is not enough.
  const exportErrors: unknown[] = [];
  async function* input(): AsyncGenerator<Uint8Array> {
    yield Buffer.from(`${JSON.stringify(request)}\n`);
    try {
      yield* archive ?? [];
    } catch (error) {
      exportErrors.push(error);
    }
  }

  let last: StepReply = {};
  const split = inLines((line) => {
    last = readJson(stepReplySchema, Buffer.from(line, 'latin1').toString()) ?? {};
    if (last.note !== undefined) cli.note(last.note);
  });
  const output = new Writable({
    write(chunk: Buffer, _encoding, done) {
      split(chunk);
      done();
    },
  });

  const { code, stderr } = await remote.run(stepScript(name), {
    input: input(),
    output,
    deadlineMs: stepDeadlineMs,
  });
  // If the host gave up first, the export only sees a broken pipe.
  const [exportError] = exportErrors;
  if (exportError instanceof SkepError || (exportError && last.result)) throw exportError;
  if (last.result !== undefined) return last.result;

  const message = last.error?.message ?? (stderr.trim() || `the step exited with status ${code}`);
  throw new SkepError('InvalidStateTransition', `${host}: ${message}`, { hint: last.error?.hint });
}
