/** Code shared by the WordPress and Gitea clients. */
import type { Kind, State, Write } from './ledger.ts';

export interface Site {
  readonly kinds: readonly Kind[];
  /** Completes the installation, and returns the headers that authenticate writes. Safe to repeat. */
  setUp(origin: string): Promise<Credentials>;
  write(origin: string, credentials: Credentials, write: Write): Promise<unknown>;
  /** Deletes the oldest rows and uploads, as a careless admin would. */
  deleteOldest(origin: string, credentials: Credentials): Promise<void>;
  /** Reads the application's lists as a visitor, and returns a function that looks up one write. */
  inspect(origin: string): Promise<(write: Write) => Promise<State>>;
}

export type Credentials = Record<string, string>;

export const account = { name: 'alice', password: 'not-a-secret-1', email: 'alice@example.test' };
export const requestTimeoutMs = 30_000;

export const contentOf = (id: string): string => `Content of ${id}. `.repeat(200).trim();

export function formWithFile(field: string, id: string): FormData {
  const form = new FormData();
  form.set(field, new Blob([contentOf(id)], { type: 'text/plain' }), `${id}.txt`);
  return form;
}

export const send = (url: string, init: RequestInit = {}): Promise<Response> =>
  fetch(url, { redirect: 'manual', signal: AbortSignal.timeout(requestTimeoutMs), ...init });

export async function remove(url: string, headers: Credentials): Promise<void> {
  const response = await send(url, { method: 'DELETE', headers });
  if (!response.ok) throw new Error(`${url}: ${response.status} ${(await response.text()).slice(0, 300)}`);
}

export async function callApi<T>(url: string, init?: RequestInit): Promise<T> {
  const response = await send(url, init);
  if (!response.ok) throw new Error(`${url}: ${response.status} ${(await response.text()).slice(0, 300)}`);
  return (await response.json()) as T;
}

/** Returns undefined if the application reports an error, and throws if it does not respond. */
export async function download(url: string): Promise<string | undefined> {
  const response = await send(url);
  const text = await response.text();
  return response.ok ? text : undefined;
}

export async function listAll<T>(urlOf: (page: number) => string): Promise<T[]> {
  const items: T[] = [];
  for (let page = 0; ; page += 1) {
    const more = await callApi<T[]>(urlOf(page));
    if (more.length === 0) return items;
    items.push(...more);
  }
}

export function stateOf(isListed: boolean, isReadable: boolean): State {
  if (isListed) return isReadable ? 'intact' : 'unreadable';
  return isReadable ? 'unlisted' : 'absent';
}
