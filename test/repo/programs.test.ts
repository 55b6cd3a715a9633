/** Finds process spawns that bypass src/base/short-program.ts, which enforces a timeout. */
import { expect, test } from 'vitest';
import { isTest, sources, withoutComments } from './sources.ts';

/** The files that spawn processes directly, and why. */
const exceptions: Readonly<Record<string, string>> = {
  'src/base/short-program.ts': 'the one way',
  'src/base/run-program.ts': 'the way for programs that move much data',
  'src/agent/host/host-watchdog.ts': 'the watchdog outlives the agent',
  'src/agent/host/release-installer.ts': 'install.sh outlives the agent',
  'src/agent/host/rsync-copier.ts': 'streams',
  'src/cli/applications/build-docker.ts': 'streams the output of a build',
  'src/cli/ssh/connection.ts': 'holds a connection',
  'src/cli/ssh/gateway.ts': 'a login that may ask, and then stays',
  'src/cli/ssh/process.ts': 'ssh in a session of its own, without the terminal',
  'src/cli/ssh/stream.ts': 'streams',
  'src/cli/hosts/ssh-target.ts': 'ssh and a lookup share one deadline, and the errors of every other ssh',
  'src/cli/ssh/ssh.ts': 'streams',
  'src/cli/main.ts': 'stty needs the terminal',
  'src/cli/run/local-cluster.ts': 'starts agents',
  'src/cli/run/program-socket.ts': 'streams',
  'src/cli/upgrade/release-file.ts': 'install.sh needs the terminal',
  'src/client/editor.ts': 'the editor needs the terminal',
  'src/router/dns/name-server.ts': 'starts dnsmasq',
  'src/router/kernel/keepalived.ts': 'starts keepalived',
  'src/router/kernel/nft-session.ts': 'one nft for many changes',
  'src/router/kernel/program.ts': 'listens to events',
  'src/server/routes/acme/dns-command.ts':
    "the deadline ends the whole process group of the operator's command",
  'src/store/etcd/etcd-process.ts': 'starts etcd',
  'src/tui/blessed/keeper.ts': 'needs the terminal, and outlives the UI',
  'src/tui/blessed/process-host.ts': 'tmux takes a copied text, and nobody waits for it',
};

test('only the listed files use child_process', () => {
  const found = sources('src')
    .filter(({ path, text }) => !isTest(path) && withoutComments(text).includes('child_process'))
    .map(({ path }) => path);
  expect(found).toEqual(Object.keys(exceptions).toSorted());
});
