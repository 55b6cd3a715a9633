/**
 * `skep doctor --bundle`: creates a support archive and notes any parts that could not be read. It contains no LRP or
 * task definitions, and all environment variable values are redacted.
 */

import { open } from 'node:fs/promises';
import { release, type } from 'node:os';
import { join } from 'node:path';
import { buffer as readAll } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { pack } from 'tar-stream';
import { metricsPath } from '../../api/paths.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { writeDurably } from '../../base/durable.ts';
import { runShortProgram } from '../../base/short-program.ts';
import { defaultConfigPath } from '../../daemon/agent-config-file.ts';
import { defaultEtcd } from '../../daemon/script-path.ts';
import { redact } from '../core/bundle.ts';
import type { Cli } from '../session/cli.ts';
import type { Examination } from './examine.ts';

/** How much of the end of each log to include. */
const tailBytes = 512 * 1024;
const journalLines = '3000';
const eventsMax = 2_000;
const programDeadlineMs = 10_000;
/** Redacting more distinct values than this from every log would take minutes. */
const valuesMax = 20_000;

/**
 * Writes a new file that only its owner can read.
 * @throws SkepError `InvalidRequest` when it exists or cannot be written
 */
export async function writeBundle(
  cli: Cli,
  examination: Examination,
  path: string,
): Promise<{ readonly files: number; readonly bytes: number }> {
  const values = await environmentValues(cli);
  const texts = await gather(cli, examination, values === undefined);
  const secrets = values ?? [];
  const files = [...texts].map(([name, text]) => ({
    name: `skep-report/${name}`,
    content: Buffer.from(redact(text, secrets)),
  }));
  const archive = await archiveOf(files, examination.at);
  try {
    await writeDurably(path, archive, { isNew: true });
  } catch (error) {
    throw new SkepError('InvalidRequest', `${path}: ${messageOf(error)}`, {
      field: '--bundle',
      cause: error,
    });
  }
  return { files: files.length, bytes: archive.length };
}

/** Makes a tar.gz in memory. Only their owner can read the unpacked files. */
export async function archiveOf(
  files: readonly { readonly name: string; readonly content: Buffer }[],
  at: number,
): Promise<Buffer> {
  const tar = pack();
  const packed = readAll(tar);
  for (const { name, content } of files) tar.entry({ name, mode: 0o600, mtime: new Date(at) }, content);
  tar.finalize();
  return gzipSync(await packed);
}

/**
 * Collects all environment variable values. Returns undefined if some are unknown, in which case the bundle omits free
 * text.
 */
async function environmentValues({ client, signal }: Cli): Promise<readonly string[] | undefined> {
  const values = new Set<string>();
  try {
    for (let after: string | undefined; ; ) {
      const page = await client.call('listLrps', { query: after === undefined ? {} : { after } }, { signal });
      if (page.rows.some(({ desired }) => 'envHidden' in desired)) return undefined;
      for (const { desired } of page.rows) for (const { value } of desired.env) values.add(value);
      if (values.size > valuesMax) return undefined;
      if (page.next === undefined) break;
      after = page.next;
    }
    for (let after: string | undefined; ; ) {
      const page = await client.call(
        'listTasks',
        { query: after === undefined ? {} : { after } },
        { signal },
      );
      if (page.rows.some((task) => 'envHidden' in task)) return undefined;
      for (const { env } of page.rows) for (const { value } of env) values.add(value);
      if (values.size > valuesMax) return undefined;
      if (page.next === undefined) return [...values];
      after = page.next;
    }
  } catch {
    // No server is responding. That is a common reason to create a bundle, and `examine` has already reported it.
    signal.throwIfAborted();
    return await localValues();
  }
}

/** Reads the environment values of this host's containers from the engine, since the agent's log could contain them. */
async function localValues(): Promise<readonly string[] | undefined> {
  try {
    const ids = (await run('docker', ['ps', '-aq', '--filter', 'label=skep.cluster']))
      .split('\n')
      .filter(Boolean);
    if (ids.length === 0) return [];
    const lists = (await run('docker', ['inspect', '--format', '{{json .Config.Env}}', ...ids]))
      .split('\n')
      .filter(Boolean);
    const values = new Set(
      lists.flatMap((list) => (JSON.parse(list) as string[]).map((pair) => pair.replace(/^[^=]*=/, ''))),
    );
    return values.size > valuesMax ? undefined : [...values];
  } catch {
    // The bundle then omits free text and notes the omission.
    return undefined;
  }
}

async function gather(
  cli: Cli,
  { at, groups, status, cells, config }: Examination,
  isUnsure: boolean,
): Promise<Map<string, string>> {
  const json = (value: unknown): string => `${JSON.stringify(value, null, 2)}\n`;
  const files = new Map<string, string>();
  files.set('README.txt', readme(at, isUnsure));
  files.set('doctor.json', json({ at, groups }));
  files.set('versions.json', json(await versions(cli)));
  if (status !== undefined) {
    files.set('status.json', json(status));
    files.set('cells.json', json(cells));
  }
  files.set('config.yaml', await attempt(() => tail(defaultConfigPath)));
  if (config !== undefined) files.set('config.json', json(config));
  files.set('metrics.txt', await attempt(() => metrics(cli)));
  if (isUnsure) return files;
  files.set('events.json', await attempt(async () => json(await events(cli))));
  files.set(
    'agent-journal.log',
    await attempt(() => run('journalctl', ['-u', 'skep', '-n', journalLines, '--no-pager', '-o', 'cat'])),
  );
  files.set('agent.log', await attempt(() => tail('/var/log/skep/agent.log')));
  if (config === undefined) return files;
  files.set('etcd.log', await attempt(() => tail(join(config.dataDir, 'etcd/etcd.log'))));
  files.set('explain.jsonl', await attempt(() => tail(join(config.dataDir, 'explain.jsonl'))));
  return files;
}

function readme(at: number, isUnsure: boolean): string {
  const left = isUnsure
    ? "\nLogs and events were omitted because they could not be redacted: the services' environment\nvariables were unreadable or too numerous.\n"
    : '';
  return `Created by 'skep doctor --bundle' at ${new Date(at).toISOString()}.
This bundle contains no service or task definitions. In every file, environment variable values
and anything labelled as a password, secret, token or key were replaced with [removed].
${left}`;
}

/** Returns the text, or a placeholder with the error. */
async function attempt(work: () => Promise<string>): Promise<string> {
  try {
    return await work();
  } catch (error) {
    return `(unavailable: ${messageOf(error)})\n`;
  }
}

async function versions({ io }: Cli): Promise<Readonly<Record<string, string>>> {
  const docker = await attempt(() => run('docker', ['version', '--format', '{{.Server.Version}}']));
  const etcd = await attempt(() => run(defaultEtcd(), ['--version']));
  const system = await attempt(() => tail('/etc/os-release'));
  return { skep: io.version, node: process.version, kernel: `${type()} ${release()}`, docker, etcd, system };
}

async function metrics({ client, signal }: Cli): Promise<string> {
  const parts: Uint8Array[] = [];
  for await (const part of client.download(metricsPath, { signal })) parts.push(part);
  return Buffer.concat(parts).toString('utf8');
}

async function events({ client, signal }: Cli): Promise<unknown> {
  return (await client.call('listEvents', { query: { limit: eventsMax } }, { signal })).rows;
}

/** Reads the end of a file, starting at a line boundary. */
async function tail(path: string): Promise<string> {
  const file = await open(path, 'r');
  try {
    const { size } = await file.stat();
    const from = Math.max(0, size - tailBytes);
    const { buffer, bytesRead } = await file.read(
      Buffer.alloc(Math.min(size, tailBytes)),
      0,
      undefined,
      from,
    );
    const text = buffer.subarray(0, bytesRead).toString('utf8');
    return from === 0 ? text : text.slice(text.indexOf('\n') + 1);
  } finally {
    await file.close();
  }
}

async function run(command: string, args: readonly string[]): Promise<string> {
  const limits = { deadlineMs: programDeadlineMs, maxOutputBytes: 16 * 1024 * 1024 };
  return (await runShortProgram(command, args, limits)).stdout;
}
