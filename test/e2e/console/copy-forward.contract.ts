/** `skep cp` and `skep forward` with real containers. console.test.ts runs these on its cluster. */
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import { startCli } from '../../kit/cli/cli-child.ts';
import { type E2eCluster, run, testImage } from '../../kit/e2e-cluster.ts';
import { longTest } from '../../kit/long-run.ts';
import { skepProgram } from '../../kit/program.ts';
import { eventually } from '../../kit/wait.ts';

interface Fixture {
  readonly cluster: E2eCluster;
  /** An instance on a different host from the server that the CLI connects to. */
  readonly far: string;
}

/** Runs a script in a new directory, with `skep` as a command. */
async function script(
  { cluster }: Fixture,
  lines: string,
  directory = newDirectory(cluster),
): Promise<string> {
  const env = { ...process.env, SKEP_SERVER: cluster.agents[0]?.api };
  const whole = `cd ${directory}; skep() { ${skepProgram.join(' ')} "$@"; }; exec 2>&1\n${lines}`;
  const { code, stdout } = await run('sh', ['-ec', whole], { env, deadlineMs: 180_000 });
  expect(code, stdout).toBe(0);
  return stdout;
}

const newDirectory = ({ folder }: E2eCluster): string => fs.mkdtempSync(join(folder, 'cp-'));

/** Starts `skep forward`. The returned `ask` sends text to one of the ports, half-closes and reads the response. */
async function forward({ cluster }: Fixture, name: string, ...ports: number[]) {
  const child = startCli(cluster.agents[0]?.api ?? '', ['forward', name, ...ports.map((port) => `:${port}`)]);
  onTestFinished(() => child.kill());
  await child.until(/Ctrl-C to stop/);
  await child.until(new RegExp(`:${ports.at(-1)}\n`));
  const locals = [...child.stdout().matchAll(/from 127\.0\.0\.1:(\d+)/g)].map(([, port]) => Number(port));
  const ask = (at: number, request: string) =>
    text(connect({ host: '127.0.0.1', port: locals[at] ?? 0 }).end(request));
  return { child, ask };
}

const get = 'GET /hostname HTTP/1.0\r\n\r\n';

export function copyAndForward(fixture: () => Fixture): void {
  it('[diego 231, 232] cp copies a tree in and out, with its bytes, modes and owners', async () => {
    const { cluster, far } = fixture();
    const directory = newDirectory(cluster);
    fs.mkdirSync(join(directory, 'tree/sub'), { recursive: true });
    fs.writeFileSync(join(directory, 'tree/sub/data'), randomBytes(3 << 20), { mode: 0o640 });
    const said = await script(
      fixture(),
      `ln -s sub/data tree/link
      skep cp --chown 70:71 tree ${far}:/tmp
      skep cp -aq ${far}:/tmp/tree back
      diff -r tree back; stat -c '%a %u:%g' back/sub/data; readlink back/link`,
      directory,
    );
    expect(said).toMatch(
      new RegExp(`^Copied 2 files \\(3.* from tree to ${far}:/tmp/tree\n640 70:71\nsub/data\n$`),
    );
  });

  it("[diego 230, 233] forward reaches unpublished ports, including on the container's loopback", async () => {
    const { far } = fixture();
    const id = await script(
      fixture(),
      `skep exec ${far} -- sh -c 'httpd -p 8888 -h /etc; httpd -p 127.0.0.1:9999 -h /etc; hostname'`,
    );
    const { child, ask } = await forward(fixture(), far, 8888, 9999);
    for (const at of [0, 1])
      expect(await ask(at, get)).toMatch(new RegExp(`^HTTP/1.. 200 .*\r\n\r\n${id}$`, 's'));
    child.process.kill('SIGINT');
    expect([await child.ended, child.stderr()]).toEqual([130, 'Press Ctrl-C to stop.\n']);
  });

  longTest('cp follows the path rules of docker cp and supports tar streams', () => pathRules(fixture()));
  longTest('cp and forward work with tasks and sidecars, and cp reports a read-only root', () =>
    others(fixture()),
  );
}

async function pathRules(fixture: Fixture): Promise<void> {
  const { far } = fixture;
  const said = await script(
    fixture,
    `mkdir -p d/e out; echo one >d/e/f
    skep cp -q d ${far}:/tmp/new; skep cp -q d/. ${far}:/tmp/new/e; skep cp -q d/e/f ${far}:tmp/new/g
    ln -s g l; tar cz l | skep cp -q - ${far}:/tmp/new
    skep cp -q ${far}:/tmp/new/. out; find out | sort | xargs
    skep cp -qL ${far}:/tmp/new/l out/followed; cat out/followed
    skep cp -q ${far}:/tmp/new/e/e - | tar t | xargs
    tar c d | head -c 1536 | skep cp - ${far}:/tmp/new || echo status $?
    skep cp ${far}:/tmp/new/d . || echo status $?
    skep cp d/e/f ${far}:/tmp/none/ || echo status $?`,
  );
  expect(said.split('\n').filter((line) => !line.includes('hint'))).toEqual([
    'out out/e out/e/e out/e/e/f out/e/f out/g out/l',
    'one',
    'e/ e/f',
    'skep: standard input is not a valid tar or tar.gz archive: unexpected end of archive',
    'status 2',
    'skep: /tmp/new/d not found in the container',
    'status 3',
    'skep: directory /tmp/none/ does not exist',
    'status 2',
    '',
  ]);
}

async function others(fixture: Fixture): Promise<void> {
  const said = await script(
    fixture,
    `echo hello >hostname
    skep run pair ${testImage} -q --stop-grace 0s --read-only --tmpfs /tmp -- sleep 1000
    skep update pair:side --image ${testImage} -q --yes --stop-grace 0s --healthy-for 0s --watch-for 0s -- httpd -f -p 7000 -h /www
    skep task run job ${testImage} -q --detach -- httpd -f -p 127.0.0.1:7000 -h /tmp
    until skep cp -q hostname task:job:/tmp 2>/dev/null; do sleep 1; done
    skep cp -q hostname pair:side:/www
    skep cp hostname pair:/etc || :
    skep cp hostname pair:/tmp || :`,
  );
  expect(said).toMatch(/\/etc is read-only in the container.*\/tmp is an in-memory file system/s);
  for (const name of ['pair', 'job']) {
    const { ask } = await forward(fixture, name, 7000);
    await eventually(`${name} answers`, async () => expect(await ask(0, get)).toMatch(/hello\n$/));
  }
  await script(fixture, 'skep rm pair --yes; skep task cancel job');
}
