/**
 * Keeps the names of services in /etc/hosts, for programs of the host itself. Every resolver reads that file. A name
 * server in the settings of the host would also reach the containers that others start, which may not ask it.
 */
import { stat } from 'node:fs/promises';
import { runShortProgram } from '../../base/short-program.ts';

const hosts = '/etc/hosts';
const commandMs = 30_000;
const againMs = 60_000;

/**
 * Returns what looks whether the names or the file have changed, and then writes it. That rejects when the script fails.
 * @param script packaging/etc-hosts.sh
 * @param names the directory with the hosts files of the name servers
 */
export function keepEtcHosts(script: string, names: string): (now: number) => Promise<void> {
  let seen = '';
  let waitUntil = 0;
  return async (now) => {
    if (now < waitUntil) return;
    waitUntil = now + againMs;
    const times = (await Promise.all([stat(hosts), stat(names)])).map(({ ctimeMs }) => ctimeMs).join();
    if (times !== seen) {
      // The service of the agent may not write to /etc.
      const words = ['--quiet', '--collect', '--pipe', '/bin/sh', script, hosts, names];
      await runShortProgram('systemd-run', words, { deadlineMs: commandMs });
    }
    seen = times;
    waitUntil = 0;
  };
}
