/** Turns the input of a route into a request: path, query string and body. */

import type { ExecProcess } from '../api/cells/exec-process.ts';
import type { StreamQuery } from '../api/endpoints.ts';
import { SkepError } from '../base/core/errors.ts';
import type { Socket } from '../base/socket.ts';

/** Stream options. Only `kind` is required. */
export type StreamOptions = Pick<StreamQuery, 'kind'> &
  Partial<StreamQuery> & { readonly process?: Omit<ExecProcess, 'args'> | undefined };

export interface RequestLine {
  readonly method: string;
  /** The request path, including the query string. */
  readonly path: string;
  readonly body: unknown;
}

interface Input {
  readonly params?: Readonly<Record<string, unknown>>;
  readonly query?: Readonly<Record<string, unknown>>;
  readonly body?: unknown;
}

/** Throws `InvalidRequest` when a parameter of the path is missing or empty. */
export function requestLine(
  route: { readonly method: string; readonly path: string },
  input: unknown,
): RequestLine {
  const { params = {}, query = {}, body } = input as Input;
  const path = route.path.replace(/:(\w+)/g, (_all, name: string) => {
    const text = textOf(params[name]);
    if (text === '') throw new SkepError('InvalidRequest', `${name}: must not be empty`, { field: name });
    return encodeURIComponent(text);
  });
  return { method: route.method, path: path + queryString(query), body };
}

/** `?a=1&arg=x&arg=y`. Undefined values are left out. A list becomes one parameter for each item. */
export function queryString(query: object): string {
  const search = new URLSearchParams();
  for (const [name, value] of Object.entries(query) as [string, unknown][]) {
    if (value === undefined) continue;
    for (const each of Array.isArray(value) ? (value as unknown[]) : [value])
      search.append(name, textOf(each));
  }
  return search.size === 0 ? '' : `?${search.toString()}`;
}

function textOf(value: unknown): string {
  if (typeof value === 'string') return value;
  return typeof value === 'number' || typeof value === 'boolean' ? String(value) : '';
}

/** Servers accept 16 KiB of headers in total, and the other headers are small. */
const urlMaxChars = 15_000;

/** Short arguments go into the URL. Long arguments of exec follow as the first message. */
export async function openWithArguments(
  { process, ...query }: StreamOptions,
  open: (query: object) => Promise<Socket>,
): Promise<Socket> {
  const { arg = [], ...rest } = query;
  if (process !== undefined) return await openWithProcess(rest, { ...process, args: arg }, open);
  const length = queryString({ arg }).length;
  if (query.kind !== 'exec' || length <= urlMaxChars) return await open(query);
  const socket = await open({ ...rest, argsFollow: true });
  await socket.send(JSON.stringify(arg));
  return socket;
}

/** Sends the process as the first message, to keep variable values out of the URL. */
async function openWithProcess(
  query: object,
  process: ExecProcess,
  open: (query: object) => Promise<Socket>,
) {
  const socket = await open({ ...query, processFollows: true });
  await socket.send(JSON.stringify(process));
  return socket;
}
