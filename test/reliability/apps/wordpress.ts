/** Writes and reads posts and uploads through WordPress's REST API. */
import {
  account,
  callApi,
  contentOf,
  download,
  formWithFile,
  listAll,
  remove,
  type Site,
  send,
  stateOf,
} from './site.ts';

interface Item {
  readonly slug: string;
  readonly content?: { readonly rendered: string };
}

const api = (origin: string, path: string): string => `${origin}/index.php?rest_route=/wp/v2/${path}`;

/** WordPress stores uploads by month. An ID ends with its time, so the file can be found without the database. */
export function uploadPath(id: string): string {
  const month = new Date(Number(id.split('-').at(-1))).toISOString().slice(0, 7);
  return `wp-content/uploads/${month.replace('-', '/')}/${id}.txt`;
}

export const wordpress: Site = {
  kinds: ['post', 'upload'],

  async setUp(origin) {
    const { name, password, email } = account;
    const settings = { weblog_title: 'Blog', user_name: name, admin_email: email };
    const installation = await send(`${origin}/wp-admin/install.php?step=2`, {
      method: 'POST',
      body: new URLSearchParams({ ...settings, admin_password: password, admin_password2: password }),
      signal: AbortSignal.timeout(180_000),
    });
    await installation.text();

    const body = new URLSearchParams({ log: name, pwd: password });
    const login = await send(`${origin}/wp-login.php`, { method: 'POST', body });
    const cookie = login.headers
      .getSetCookie()
      .map((line) => line.split(';')[0])
      .join('; ');

    const nonce = await send(`${origin}/wp-admin/admin-ajax.php?action=rest-nonce`, { headers: { cookie } });
    // While the database is still starting, this endpoint sends an error page with status 200.
    if (!nonce.ok || !cookie.includes('logged_in'))
      throw new Error(`the login failed with status ${login.status}`);
    return { cookie, 'x-wp-nonce': await nonce.text() };
  },

  write(origin, headers, { kind, id }) {
    if (kind === 'upload')
      return callApi(api(origin, `media&slug=${id}`), {
        method: 'POST',
        headers,
        body: formWithFile('file', id),
      });

    const body = new URLSearchParams({ slug: id, title: id, content: contentOf(id), status: 'publish' });
    return callApi(api(origin, 'posts'), { method: 'POST', headers, body });
  },

  async deleteOldest(origin, headers) {
    for (const path of ['posts', 'media'])
      for (const { id } of await callApi<{ id: number }[]>(api(origin, `${path}&order=asc&per_page=3`)))
        await remove(api(origin, `${path}/${id}&force=true`), headers);
  },

  async inspect(origin) {
    const list = (path: string) =>
      listAll<Item>((page) =>
        api(origin, `${path}&_fields=slug,content&orderby=id&order=asc&per_page=100&offset=${page * 100}`),
      );
    const items = new Map(
      [...(await list('posts')), ...(await list('media'))].map((item) => [item.slug, item]),
    );

    return async ({ kind, id }) => {
      const item = items.get(id);
      const content =
        kind === 'post' ? item?.content?.rendered : await download(`${origin}/${uploadPath(id)}`);
      return stateOf(item !== undefined, content?.includes(contentOf(id)) === true);
    };
  },
};
