/**
 * Part of scenario 100. Checks that git, ssh and the checkout reader work under the systemd unit's restrictions. Scenario 107
 * covers Git deployments themselves.
 */

import { eventually } from '../../kit/wait.ts';
import { laptop } from '../hosts/laptop.ts';
import { bareRig as rig } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { type } from './world.ts';

const image = 'skep-test/nginx:1';

const composeFile = `services:
  web:
    image: ${image}
    pull_policy: never
    restart: always
    volumes: ["./note:/note:ro"]
    deploy: { placement: { constraints: [node.hostname==h1] } }`;

/** The repository belongs to the user ann of h4. */
export async function followUnderSystemd(notes: Notes): Promise<void> {
  const asAnn = (script: string) => rig.must('h4', `runuser -l ann -c '${script}'`);
  const author = '-c user.name=ann -c user.email=ann@example.com';
  const commit = (note: string) =>
    asAnn(`cd blog && echo ${note} >note && git add . && git ${author} commit -qm ${note}`);
  const read = 'skep exec blog_web -- cat /note';
  await rig.must('h4', `echo '${composeFile}' >/tmp/compose.yaml`);
  await asAnn('git init -qb main blog && cp /tmp/compose.yaml blog');
  await commit('first');
  const [, hostKey] = (await rig.must('h4', 'ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key')).split(' ');
  const url = `ann@${rig.addressOf('h4')}:blog`;
  const said = await type(notes, `skep app follow blog ${url} --every 5s --host-key ${hostKey}`);
  await type(notes, `skep user grant blog --image ${image}`);
  await asAnn(`echo "${/^ssh-ed25519 .*/m.exec(said)?.[0]}" >>.ssh/authorized_keys`);
  await type(notes, 'skep app sync blog');
  notes.holds('a server under systemd follows a repository', (await type(notes, read)) === 'first\n');
  await commit('second');
  await eventually('the next commit is in force', () => rig.must(laptop, `${read} | grep second`));
  await type(notes, 'skep app status blog');
}
