/** Interrupts and fails `skep up --take-over` at each stage, while a container logs every row that it writes. */
import { testImage } from '../../kit/e2e-cluster.ts';
import type { Playable } from '../definition.ts';
import { writeOn } from '../engines/migration.ts';
import { loadTestImage } from '../hosts/images.ts';
import { addHosts, attempt, laptop, type } from '../hosts/laptop.ts';
import { must, newestRig } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { makeHosts } from '../upkeep/world.ts';

/** The named volume stays in place, so it shows what the copies must contain. Its lock detects a second writer. */
const writer = `until mkdir /named/lock; do touch /named/two-writers; sleep 1; done
trap 'rmdir /named/lock' EXIT
trap exit TERM
while :; do
  cat /proc/sys/kernel/random/uuid | tee -a /named/rows /directory/rows /anonymous/rows /absolute/rows
  [ -z "$FAIL" ] || exit 3
  usleep 200000
done`;

const file = `x-skep: { bindsAsVolumes: [/srv/absolute] }
services:
  writer:
    build: .
    restart: always
    environment: { FAIL: '\${FAIL:-}' }
    volumes: ['named:/named', './data:/directory', '/srv/absolute:/absolute']
volumes: { named: {} }`;

const dockerfile = `FROM ${testImage}\nCOPY writer.sh /\nVOLUME /anonymous\nCMD ["sh", "/writer.sh"]`;
const takeOver = 'skep up --take-over --yes';

export const interruptedMigration: Playable = {
  id: 221,
  name: 'interrupted-migration',
  fault:
    'A migration from Compose is interrupted or killed at each stage, and a new service crashes after writing',
  outcome: 'It rolls back or resumes. No write to any kind of mount is lost, and there are never two writers',
  async play(notes) {
    await makeHosts(1, newestRig);
    await addHosts(notes, ['h1']);
    await loadTestImage(['h1']);
    for (const host of ['h1', laptop])
      for (const [name, text] of Object.entries({
        'compose.yaml': file,
        Dockerfile: dockerfile,
        'writer.sh': writer,
      }))
        writeOn(host, `root/app/${name}`, text);
    await type(notes, 'cd app && docker compose --progress quiet up -d', 'h1');
    // This container inherits the project's labels from the image.
    await must('h1', 'docker create app-writer');
    const { output: plan } = await attempt(notes, 'cd app && skep up --take-over --plan');
    notes.holds(
      'the plan does not ask for a build',
      plan.includes('keeps the current') && !plan.includes('Warning'),
      plan,
    );

    await interrupt(notes, 'KILL', 'Copying');
    await checkComposeRuns(notes, 'after a kill during the first pass');
    await interrupt(notes, 'INT', 'Stopping');
    await checkComposeRuns(notes, 'after Ctrl-C during the stop');
    await interrupt(notes, 'KILL', 'Copied the final');
    await type(notes, 'skep app hand-back app --yes');
    await checkComposeRuns(notes, 'after a kill during the downtime, and a hand-back');
    await attempt(notes, `cd app && FAIL=1 ${takeOver}`);
    await checkComposeRuns(notes, 'after the new service crashed');

    for (const stage of ['Stopping', 'Copied the final', 'starting']) await interrupt(notes, 'KILL', stage);
    // The laptop has no Docker, so the second deployment must keep the migrated image.
    await type(notes, `cd app && ${takeOver} && skep up --yes && skep app hand-back app --yes`);
    await checkComposeRuns(notes, 'after three kills, a resumed migration and a hand-back');

    await must('h1', 'docker stop app-writer-1');
    const inspect = (script: string) =>
      type(notes, `docker run --rm --volumes-from app-writer-1 ${testImage} sh -c '${script}'`, 'h1');
    const sums = (await inspect('md5sum /*/rows')).match(/^\w{32}/gm) ?? [];
    notes.holds('all four mounts have the same rows', sums.length === 4 && new Set(sums).size === 1);
    notes.holds('there were never two writers', (await inspect('ls /named')).trim() === 'rows');
  },
};

/** Sends the signal once the migration has printed `stage`. Fails if the migration ends before that. */
const interrupt = (notes: Notes, signal: string, stage: string) =>
  type(
    notes,
    `cd app; : >../log; ${takeOver} >../log 2>&1 & until grep -q '${stage}' ../log || ! kill -0 $!; do sleep 0.02; done
    kill -${signal} $!; sent=$?; wait $!; tail -n 5 ../log; exit $sent`,
  );

async function checkComposeRuns(notes: Notes, when: string): Promise<void> {
  const running = await must(
    'h1',
    "docker ps -q | xargs -r docker inspect -f '{{.Name}} {{.HostConfig.RestartPolicy.Name}}'",
  );
  notes.holds(`only the original container runs ${when}`, running.trim() === '/app-writer-1 always', running);
}
