/** Writes and reads issues, attachments, repositories and pushes through Gitea's API and Git. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  account,
  type Credentials,
  callApi,
  contentOf,
  download,
  formWithFile,
  listAll,
  remove,
  requestTimeoutMs,
  type Site,
  send,
  stateOf,
} from './site.ts';

const repository = (origin: string, name = 'project'): string =>
  `${origin}/api/v1/repos/${account.name}/${name}`;

const post = <T>(url: string, credentials: Credentials, body: object): Promise<T> =>
  callApi<T>(url, {
    method: 'POST',
    headers: { ...credentials, 'content-type': 'application/json' },
    body: JSON.stringify(body),
  });

const createRepository = (origin: string, credentials: Credentials, name: string) =>
  post(`${origin}/api/v1/user/repos`, credentials, { name, auto_init: true, readme: 'Default' });

const createIssue = (origin: string, credentials: Credentials, title: string) =>
  post(`${repository(origin)}/issues`, credentials, { title, body: contentOf(title) });

/** Each push has a branch and history of its own, so that a later push cannot restore a lost one. */
function pushBranch(origin: string, { authorization }: Credentials, id: string): void {
  const cwd = mkdtempSync(join(tmpdir(), 'push-'));
  const git = (...args: string[]) =>
    execFileSync('git', args, { cwd, stdio: 'pipe', timeout: requestTimeoutMs });

  try {
    writeFileSync(join(cwd, 'file.txt'), contentOf(id));
    git('init', '-b', id);
    git('add', '.');
    git('-c', `user.name=${account.name}`, '-c', `user.email=${account.email}`, 'commit', '-m', id);
    git(
      '-c',
      `http.extraHeader=Authorization: ${authorization}`,
      'push',
      `${origin}/${account.name}/project.git`,
      id,
    );
  } finally {
    rmSync(cwd, { recursive: true });
  }
}

export const gitea: Site = {
  // Writes to the database alternate with writes to files, which exposes any difference in their age.
  kinds: ['issue', 'attachment', 'push', 'issue', 'repository'],

  async setUp(origin) {
    const { name, password, email } = account;
    const body = new URLSearchParams({ user_name: name, email, password, retype: password });
    await send(`${origin}/user/sign_up`, { method: 'POST', body });

    const { sha1 } = await post<{ sha1: string }>(
      `${origin}/api/v1/users/${name}/tokens`,
      { authorization: `Basic ${btoa(`${name}:${password}`)}` },
      { name: `client-${Date.now()}`, scopes: ['all'] },
    );
    const credentials = { authorization: `token ${sha1}` };

    if ((await download(repository(origin))) === undefined)
      await createRepository(origin, credentials, 'project');
    await createIssue(origin, credentials, 'Attachments');
    return credentials;
  },

  async write(origin, headers, { kind, id }) {
    if (kind === 'issue') return createIssue(origin, headers, id);
    if (kind === 'repository') return createRepository(origin, headers, id);
    if (kind === 'push') return pushBranch(origin, headers, id);

    const body = formWithFile('attachment', id);
    return callApi(`${repository(origin)}/issues/1/assets`, { method: 'POST', headers, body });
  },

  async deleteOldest(origin, headers) {
    const issues = `${repository(origin)}/issues`;
    for (const { id } of (await callApi<{ id: number }[]>(`${issues}/1/assets`)).slice(0, 3))
      await remove(`${issues}/1/assets/${id}`, headers);
    // The first issue holds the attachments.
    for (const number of [2, 3]) await remove(`${issues}/${number}`, headers);
  },

  async inspect(origin) {
    const project = repository(origin);
    const issues = await listAll<{ title: string; body: string }>(
      (page) => `${project}/issues?limit=50&page=${page + 1}`,
    );
    const attachments = await callApi<{ name: string; uuid: string }[]>(`${project}/issues/1/assets`);

    return async ({ kind, id }) => {
      if (kind === 'issue') {
        const issue = issues.find(({ title }) => title === id);
        return stateOf(issue !== undefined, issue?.body === contentOf(id));
      }

      if (kind === 'attachment') {
        const uuid = attachments.find(({ name }) => name === `${id}.txt`)?.uuid;
        if (uuid === undefined) return 'absent';
        return stateOf(true, (await download(`${origin}/attachments/${uuid}`)) === contentOf(id));
      }

      if (kind === 'repository') {
        if ((await download(repository(origin, id))) === undefined) return 'absent';
        const readme = await download(`${repository(origin, id)}/raw/README.md`);
        return stateOf(true, readme?.includes(id) === true);
      }

      const content = await download(`${project}/raw/file.txt?ref=${id}`);
      return stateOf(content !== undefined, content === contentOf(id));
    };
  },
};
