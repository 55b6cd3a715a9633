/** Migrates containers to a local cluster and hands them back, as local root. */

import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { shellWord } from '../../../src/base/core/text.ts';
import { type E2eOptions, e2eCluster, run, testImage } from '../../kit/e2e-cluster.ts';
import { skepProgram } from '../../kit/program.ts';

const caseMs = 900_000;
const name = `back${process.pid}`;
const quick = { pull_policy: 'never', restart: 'always', 'x-skep': { update: { steadyMs: 0, watchMs: 0 } } };

async function sh(script: string): Promise<string> {
  const { code, stdout, stderr } = await run('sh', ['-ec', script], { deadlineMs: 120_000 });
  if (code !== 0) throw new Error(`${script}: ${stderr}`);
  return stdout.trim();
}

const runAsCompose = (service: string, options: string) =>
  sh(
    `docker run -d --pull=never --restart always --name ${name}-${service}-1 -l com.docker.compose.project=${name} -l com.docker.compose.service=${service} ${options}`,
  );

async function setUp(options: E2eOptions, file: object) {
  onTestFinished(async () => {
    await sh(
      `docker ps -aqf name=${name} | xargs -r docker rm -fv; for volume in $(docker volume ls -qf name=${name}_); do
        # A failed run leaves its volumes blocked.
        data=$(docker volume inspect -f '{{.Mountpoint}}' $volume)
        [ ! -L $data ] || tail -qn 1 $(dirname $data)/skep-set-* | sh -e
        docker volume rm $volume
      done`,
    );
  }, caseMs);
  const cluster = await e2eCluster(options);
  onTestFinished(() => cluster.stop(), caseMs);

  // An installation whose `skep` drops the connection after the step named in the file `fault`.
  const root = cluster.folder;
  for (const path of ['run', 'bin', 'etc/skep', 'app/data'])
    mkdirSync(`${root}/${path}`, { recursive: true });
  symlinkSync(cluster.agentNamed('cell-1').configPath, `${root}/etc/skep/agent.yaml`);
  const program = skepProgram.map(shellWord).join(' ');
  const wrapper = `#!/bin/sh
cat >${root}/input
if grep -qsf ${root}/fault ${root}/input; then rm ${root}/fault; exec >/dev/null; fi
exec ${program} "$@" <${root}/input`;
  writeFileSync(`${root}/bin/skep`, wrapper, { mode: 0o755 });
  // This `ssh` reports an open connection, and runs each command locally.
  const ssh = '#!/bin/sh\ncase " $* " in *" -O "*) exit 0; esac\nfor last; do :; done\nexec sh -c "$last"';
  writeFileSync(`${root}/bin/ssh`, ssh, { mode: 0o755 });
  writeFileSync(`${root}/app/compose.yaml`, JSON.stringify({ name, ...file }));

  const env = { SKEP_INSTALL_ROOT: root, PATH: `${root}/bin:${process.env['PATH']}` };
  async function skep(line: string, ...more: string[]): Promise<string> {
    const { code, stdout, stderr } = await cluster.skep([...line.split(' '), ...more], {
      env,
      deadlineMs: caseMs,
    });
    if (code !== 0) throw new Error(`skep ${line}: ${stderr}${stdout}`);
    return stdout;
  }
  const interruptAfter = (action: string) => writeFileSync(`${root}/fault`, `"action":"${action}"`);
  return { cluster, skep, interruptAfter, app: `${root}/app`, up: `up -f ${root}/app/compose.yaml --yes` };
}

test('an interrupted hand-back resumes, and returns everything written under Skep', {
  timeout: caseMs,
}, async () => {
  const box = { ...quick, image: testImage, command: ['sleep', '9999'], stop_grace_period: '0s' };
  const { cluster, skep, interruptAfter, app, up } = await setUp(
    { cells: 2, servers: 1 },
    {
      services: {
        db: { ...box, volumes: ['db:/db'] },
        web: { ...box, volumes: ['./data:/data'], depends_on: ['db'] },
        files: { ...box, volumes: ['files:/files'] },
      },
      volumes: { db: {}, files: {} },
    },
  );
  const sleeper = `--stop-signal KILL ${testImage} sleep 9999`;
  await runAsCompose('db', `-v ${name}_db:/db ${sleeper}`);
  await runAsCompose('web', `-v ${app}/data:/data ${sleeper}`);
  await runAsCompose('files', `-v ${name}_files:/files ${sleeper}`);
  const append = (text: string) =>
    `for d in /db /data /files; do [ ! -d $d ] || echo ${text} >>$d/rows; done`;
  const writeInCompose = (text: string) =>
    sh(`for s in db web files; do docker exec ${name}-$s-1 sh -c '${append(text)}'; done`);
  await writeInCompose('before');

  await skep(`${up} --take-over --from cell-1`);
  await skep(`volume move ${name}/files cell-2 --yes`);
  for (const service of ['db', 'web', 'files'])
    await skep(`exec ${name}_${service} -- sh -c`, append('skep'));

  const handBack = `app hand-back ${name} --yes`;
  const states = () =>
    sh(
      `docker inspect -f '{{.State.Running}} {{.HostConfig.RestartPolicy.Name}}' ${name}-db-1 ${name}-web-1`,
    );
  expect(await skep('host show cell-1')).not.toContain(`${name} (`);
  await expect(sh(`docker start ${name}-db-1`)).rejects.toThrow(/too many (links|levels)/);
  await sh(`docker start ${name}-web-1`);
  expect(await skep('host show cell-1')).toContain(`${name} (1/3 running)`);
  await expect(skep(handBack)).rejects.toThrow(`docker stop ${name}-web-1`);
  await sh(`docker stop ${name}-web-1`);
  await expect(skep(handBack)).rejects.toThrow('has run again');
  expect(await cluster.containers()).toHaveLength(3);

  interruptAfter('stage');
  await expect(skep(`${handBack} --allow-changes`)).rejects.toThrow('No data has been replaced');
  expect(readFileSync(`${app}/data/rows`, 'utf8')).toBe('before\n');

  interruptAfter('swap');
  await expect(skep(`${handBack} --allow-changes`)).rejects.toThrow('incomplete');
  await expect(skep(up)).rejects.toThrow('was handed back');
  expect(await states()).not.toContain('true');

  interruptAfter('start');
  await expect(skep(handBack)).rejects.toThrow('incomplete');
  await writeInCompose('after');
  await skep(handBack);
  expect([await states(), await cluster.containers()]).toEqual(['true always\ntrue always', []]);
  expect(await sh(`cat ${app}/data.before-hand-back-*/rows`)).toBe('before');

  expect(await skep(`volume show ${name}/db`)).toContain('was handed back');
  await skep(`volume rm ${name}/db ${name}/files ${name}/data.folder --yes`);
  const rows = 'before\nskep\nafter';
  expect(
    await sh(
      `docker exec ${name}-db-1 cat /db/rows; docker exec ${name}-web-1 cat /data/rows; docker exec ${name}-files-1 cat /files/rows`,
    ),
  ).toBe([rows, rows, rows].join('\n'));

  await skep(`${up} --take-over --from cell-1`);
  expect(await skep(`exec ${name}_web -- cat /data/rows`)).toBe(`${rows}\n`);
  expect(await skep(`exec ${name}_files -- cat /files/rows`)).toBe(`${rows}\n`);

  // Over SSH, a server exports the volume itself.
  await skep(`exec ${name}_web -- sh -c`, append('again'));
  await skep(`${handBack} --ssh root@localhost`);
  expect(await sh(`docker exec ${name}-web-1 cat /data/rows`)).toBe(`${rows}\nagain`);
});
