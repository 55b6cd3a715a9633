/** Scenario 132: an interactive restore drill on two spare hosts, from a laptop that has only SSH access. */
import { writeFileSync } from 'node:fs';
import { stripVTControlCharacters } from 'node:util';
import { allEnded } from '../../../src/base/all-ended.ts';
import { testImage } from '../../kit/e2e-cluster.ts';
import { eventually } from '../../kit/wait.ts';
import type { Playable } from '../definition.ts';
import { loadTestImage } from '../hosts/images.ts';
import { addHosts, attempt, laptop, type } from '../hosts/laptop.ts';
import { addressOf, fileOn, must, rig, shell } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { containers, makeHosts } from '../upkeep/world.ts';

const [living, nas] = ['h1', 'h4'];
const spares = ['h2', 'h3'];
const target = `sftp:root@${addressOf(nas)}:/srv/skep`;
const login = '--ssh-key key --host-key nas.pub --passphrase-file passphrase';
const restore = `skep host add --restore ${target} ${login}`;
const drill = `${restore} --drill ${spares.map((host) => `root@${host}`).join(' ')}`;

const composeFile = `
name: notes
services:
  app:
    image: ${testImage}
    command: [sleep, '86400']
    volumes: ['data:/data', 'cache:/cache']
    restart: unless-stopped
    stop_grace_period: 0s
volumes:
  data:
  cache: { x-skep: { backup: off } }
`;

export const drillByHand: Playable = {
  id: 132,
  name: 'drill-by-hand',
  fault: 'An interactive restore drill on two SSH-only hosts, with one volume that has no backup',
  outcome:
    'A host with existing volumes and a real restore are rejected. The drill reports the volume, passes after the suggested fix, and wipes the hosts on request',
  async play(notes) {
    await makeHosts(4);
    await rig('net', laptop, ...'iptables -A OUTPUT -p tcp --dport 7400 -j REJECT'.split(' '));
    // The drill uses one host that already runs an empty single-host cluster, and one bare host.
    const empty = type(notes, 'XDG_CONFIG_HOME=/tmp/unused skep host add root@h2 --yes');
    await allEnded([backUpNotes(notes), empty]);
    const running = await containers([living]);
    await seeRefusals(notes);

    const first = await atTerminal(notes, drill, { 'Start the restore drill': 'y', 'Wipe root': 'n' });
    notes.holds('the drill fails', first.code === 9 && first.output.includes('notes/cache has no data'));
    const status = await type(notes, 'skep status --context drill; skep why notes_app --context drill');
    notes.holds('it calls no host lost', !status.includes('lost with'));
    await type(notes, /skep volume cancel .*--context \w+/.exec(first.output)?.[0] ?? 'false');
    const read = 'skep exec --context drill notes_app -- cat /data/note';
    const note = await eventually('the service runs', () => must(laptop, read));
    notes.holds('the drill has the data', note === 'milk\n', note);

    const second = await atTerminal(notes, drill, { 'Continue the drill': 'y', 'Wipe root': 'y' });
    notes.holds(
      'the second plan has the volume',
      /volume notes\/data .* \(already restored\)/.test(second.output),
    );
    notes.holds('the drill passes', second.code === 0 && second.output.includes('Restore drill passed'));
    notes.holds('it names the empty volume', second.output.includes('notes/cache, which started empty'));
    const list = 'ls -d /opt/skep /etc/skep /var/lib/skep /usr/bin/docker 2>/dev/null; true';
    const left = (await Promise.all(spares.map((host) => must(host, list)))).join('');
    const contexts = (await must(laptop, 'skep ctx ls -o name')).trim();
    notes.holds('the wipe leaves bare hosts, and no context', left + contexts === 'default', left + contexts);
    notes.holds('the living container has run on', running === (await containers([living])));
    await type(notes, 'skep backup show');
  },
};

async function backUpNotes(notes: Notes): Promise<void> {
  const added = await addHosts(notes, [living]);
  notes.holds('the context goes over ssh', added.includes('will connect over SSH'));
  await loadTestImage([living]);
  writeFileSync(fileOn(laptop, 'root/compose.yaml'), composeFile);
  await type(
    notes,
    `set -e; skep up --yes; skep exec notes_app -- sh -c 'echo milk | tee /data/note >/cache/note'
    echo five words that nobody guesses >passphrase; ssh-keygen -q -t ed25519 -N '' -f key
    ssh ${nas} 'cat >>.ssh/authorized_keys' <key.pub; ssh-keyscan ${addressOf(nas)} >nas.pub 2>/dev/null
    skep backup to ${target} ${login} --schedule never --yes`,
  );
}

async function seeRefusals(notes: Notes): Promise<void> {
  await must(laptop, `ssh ${living} tar -C / -cf - var/lib/skep/volumes | ssh h3 tar -C / -xf -`);
  const used = await attempt(notes, `${drill} --yes`);
  notes.holds('a host with a volume is refused', used.code === 4 && used.output.includes('has volume data'));
  await must('h3', 'rm -r /var/lib/skep');
  const real = await attempt(notes, `${restore} --plan root@h2`);
  notes.holds(
    'a real restore stops, because the new host reaches the old cluster',
    real.code === 4 && real.output.includes('the old cluster is still responding'),
  );
}

/** @param answers maps each prompt's text to its answer, in order */
async function atTerminal(notes: Notes, command: string, answers: Readonly<Record<string, string>>) {
  const typing = Object.entries(answers).map(
    ([question, answer]) =>
      `until grep -qsE '${question}|^Script done' said; do sleep 0.3; done; echo ${answer}`,
  );
  const line = `rm -f said; { ${typing.join('; ')}; } | script -qefc 'stty cols 160 rows 50; ${command}' said`;
  const { code, stdout } = await shell(laptop, `TERM=xterm; export TERM; ${line}`, 900_000);
  // The progress display redraws its lines at every step.
  const lines = stripVTControlCharacters(stdout).split(/[\r\n]+/);
  const output = [...new Set(lines.filter((one) => !one.endsWith('%')))].join('\n');
  notes.say(`${laptop}# ${command}\n${output}`);
  return { code, output };
}
