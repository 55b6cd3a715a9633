/** Deploys two stacks to an in-memory API. The second uses a middleware and an entry point from the first. */
import { expect, test } from 'vitest';
import { knowingCell } from '../../../test/kit/applications/application-world.ts';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';

const fixture = cliFixture();

async function up(words: string, text: string) {
  const run = fixture.start(['up', '-f', '-', ...words.split(' ')]);
  run.stdin.type(text);
  run.stdin.type(undefined);
  return { code: await run.code, said: run.out.text + run.err.text };
}

const proxy = `services:
  traefik:
    image: traefik:v3
    command: --entrypoints.https.address=:443 --entrypoints.db.address=:5432
    ports: ["443:443", "5432:5432"]
    labels:
      traefik.http.middlewares.admins.basicauth.users: ann:$$apr1$$abcdefgh$$0123456789012345678901
`;

const shop = `services:
  web:
    image: web:1
    deploy:
      labels:
        traefik.http.routers.web.rule: Host(\`shop.test\`) && PathPrefix(\`/admin\`)
        traefik.http.routers.web.middlewares: admins
        traefik.http.services.web.loadbalancer.server.port: 80
        traefik.tcp.routers.db.rule: HostSNI(\`db.test\`)
        traefik.tcp.routers.db.entrypoints: db
        traefik.tcp.routers.db.tls: "true"
        traefik.tcp.services.db.loadbalancer.server.port: 99
`;

test('a stack can use middlewares and entry points from the Traefik stack', async () => {
  await fixture.seed({ cells: [knowingCell('c-1')] });
  expect(await up('shop --plan', shop)).toMatchObject({
    code: 2,
    said: expect.stringMatching(/:7: refused: .*Middleware admins/),
  });
  const first = await up('proxy --yes -d', proxy);
  expect(first).toMatchObject({ code: 0, said: expect.stringContaining('does not deploy Traefik') });
  const { code, said } = await up('shop --plan', shop);
  expect(code).toBe(11);
  expect(said).toMatch(/shop.test\/admin\*.*basic auth for ann/s);
  expect(said).toContain('db.test:5432');
  expect(first.said + said).not.toContain('0123456789');
});

test('--check shows the routes generated from labels, unless the file is rejected', async () => {
  const { code, said } = await up('--check', proxy + shop.replace('services:\n', ''));
  expect(code).toBe(0);
  expect(said).toMatch(/^shop.test\/admin\* routes to [\w-]+_web:80; basic auth for ann$/m);
  expect(said).toMatch(/^db.test:5432 routes to [\w-]+_web:99; TCP/m);
  expect((await up('--check', shop)).said).not.toContain('routes to');
});
