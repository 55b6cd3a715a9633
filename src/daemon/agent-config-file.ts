/** Reads an agent's YAML file and applies flag overrides. Errors include the file, line and field. */

import { existsSync, readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { type Document, isMap, isNode, LineCounter, parseDocument } from 'yaml';
import { isRecord } from '../base/core/collections.ts';
import { messageOf, SkepError } from '../base/core/errors.ts';
import { writeDurablySync } from '../base/durable.ts';
import type { Log } from '../base/log.ts';
import { readText } from '../base/read-text.ts';
import { pastedIn, reasonOf } from '../compose/read/yaml-words.ts';
import { type AgentConfig, type ConfigProblem, checkAgentConfig } from './core/agent-config.ts';
import { inMesh } from './mesh/enter.ts';
import { userPlaces } from './ordinary-user.ts';
import { withClusterOverrides } from './serving-file.ts';

export const defaultConfigPath = '/etc/skep/agent.yaml';

/** Settings from command-line flags, as nested plain objects. */
export type ConfigOverrides = { readonly [name: string]: unknown };

/**
 * Returns the checked settings. A file that the operator names must exist; the default one may be missing.
 * @throws SkepError InvalidConfig with each problem on a line: `FILE:LINE: FIELD: REASON`
 */
export function readAgentConfig(path: string | undefined, flags: ConfigOverrides): AgentConfig {
  const file = path ?? defaultConfigPath;
  const source = readSource(file, path !== undefined);
  const lines = new LineCounter();
  const document = parseDocument(source, { lineCounter: lines, prettyErrors: false, uniqueKeys: true });
  // A copy-and-paste artifact may explain the error. In a valid file, it is assumed to be intentional.
  const refusal = (text: string, more?: ConstructorParameters<typeof SkepError>[2]): SkepError => {
    const pasted = pastedIn(source);
    return new SkepError(
      'InvalidConfig',
      pasted ? `${file}:${pasted.line}: ${pasted.text}\n${text}` : text,
      more,
    );
  };
  const broken = document.errors[0];
  if (broken !== undefined) {
    const { line, col } = lines.linePos(broken.pos[0]);
    throw refusal(`${file}:${line}:${col}: invalid YAML: ${reasonOf(broken, source)}`);
  }
  const content: unknown = document.toJS() ?? {};
  if (typeof content !== 'object' || Array.isArray(content)) {
    throw refusal(`${file}:1: expected settings such as "name: host-a"`);
  }
  const given = merge(content as ConfigOverrides, flags);
  // The system-wide config describes root's agent, so per-user default paths do not apply.
  const places =
    file === defaultConfigPath && source !== '' ? {} : userPlaces(defaultName(), given['dataDir']);
  const merged = merge({ name: defaultName(), ...places }, given);
  const checked = checkAgentConfig(merged);
  if (checked.ok) return checked.config;
  const reports = checked.problems.map((problem) =>
    report(problem, { file, document, lines, flags, merged }),
  );
  throw refusal(reports.join('\n'), {
    field: String(checked.problems[0]?.path.join('.')),
    hint: "see docs/reference/settings.md or 'skep agent --help' for all settings",
  });
}

/** Loads the settings, including overrides from the cluster. */
export const loadAgentConfig = (path: string | undefined, flags: ConfigOverrides): AgentConfig =>
  inMesh(withClusterOverrides(readAgentConfig(path, flags)));

/** Like `loadAgentConfig`, with the flags from the agent's last start. Non-root users often have no config file. */
export function loadStartedConfig(path: string | undefined): AgentConfig {
  const written = loadAgentConfig(path, {});
  try {
    return loadAgentConfig(
      path,
      JSON.parse(readFileSync(flagsPath(written.dataDir), 'utf8')) as ConfigOverrides,
    );
  } catch {
    // No agent has written the file, or this user may not read it.
    return written;
  }
}

/**
 * Loads the settings for a command that modifies this host's store. The defaults alone would turn any laptop into a
 * server.
 * @param steps what to do instead, for the error hint
 * @throws SkepError `InvalidRequest` unless an agent is installed here, has run here or is specified by a flag
 */
export function loadHostConfig(
  { config: path, dataDir }: { readonly config?: string; readonly dataDir?: string },
  steps: string,
): AgentConfig {
  const config = loadAgentConfig(path, { dataDir });
  const isNamed = path !== undefined || dataDir !== undefined;
  if (isNamed || existsSync(defaultConfigPath) || existsSync(flagsPath(config.dataDir))) return config;
  throw new SkepError(
    'InvalidRequest',
    'this command must be run on a cluster host, but no agent is installed on this machine',
    {
      hint: `${steps}. If you start the agent manually, add --config FILE or --data-dir DIR`,
    },
  );
}

const flagsPath = (dataDir: string): string => join(dataDir, 'flags.json');

/** Saves the flags on a best-effort basis, so the agent still starts on a full disk. */
export function keepStartFlags(dataDir: string, flags: ConfigOverrides, log: Log): void {
  try {
    writeDurablySync(flagsPath(dataDir), `${JSON.stringify(flags)}\n`);
  } catch (error) {
    log.warn('agent.flags_not_kept', { reason: messageOf(error) });
  }
}

function defaultName(): string {
  return hostname().replace(/[^a-zA-Z0-9._-]/g, '-') || 'host';
}

function readSource(file: string, mustExist: boolean): string {
  if (!mustExist && !existsSync(file)) return '';
  try {
    return readText(file);
  } catch (error) {
    if (error instanceof SkepError) throw error;
    throw new SkepError('InvalidConfig', `${file}: cannot be read: ${messageOf(error)}`, { cause: error });
  }
}

/** Merges objects; later layers win. */
function merge(...layers: ConfigOverrides[]): Record<string, unknown> {
  const result: Record<string, unknown> = {};
  for (const layer of layers) {
    for (const [name, value] of Object.entries(layer)) {
      if (value === undefined) continue;
      const before = result[name];
      result[name] = isRecord(before) && isRecord(value) ? merge(before, value) : value;
    }
  }
  return result;
}

interface Origin {
  readonly file: string;
  readonly document: Document;
  readonly lines: LineCounter;
  readonly flags: ConfigOverrides;
  readonly merged: ConfigOverrides;
}

function report(problem: ConfigProblem, origin: Origin): string {
  const field = problem.path.join('.') || '(file)';
  const value = valueAt(origin.merged, problem.path);
  const shown = value === undefined || isRecord(value) ? '' : ` (got ${JSON.stringify(value)})`;
  const where = valueAt(origin.flags, problem.path) === undefined ? inFile(problem.path, origin) : 'flag';
  return `${where}: ${field}: ${problem.reason}${shown}`;
}

function valueAt(from: unknown, path: readonly PropertyKey[]): unknown {
  let value = from;
  for (const part of path) value = (value as Record<PropertyKey, unknown> | undefined)?.[part];
  return value;
}

/** Locates the field in the file, or else its nearest ancestor. */
function inFile(path: readonly PropertyKey[], { file, document, lines }: Origin): string {
  for (let depth = path.length; depth > 0; depth--) {
    const offset = offsetOf(document, path.slice(0, depth));
    if (offset !== undefined) return `${file}:${lines.linePos(offset).line}`;
  }
  return file;
}

function offsetOf(document: Document, path: readonly PropertyKey[]): number | undefined {
  const parent: unknown = path.length === 1 ? document.contents : document.getIn(path.slice(0, -1), true);
  if (isMap(parent)) {
    const pair = parent.items.find((item) => String(item.key) === String(path.at(-1)));
    if (pair !== undefined && isNode(pair.key)) return pair.key.range?.[0];
  }
  const node: unknown = document.getIn(path, true);
  return isNode(node) ? node.range?.[0] : undefined;
}
