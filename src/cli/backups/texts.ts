/** What the commands about the backups of the cluster print. All of it is escaped by the caller. */

import type { BackupPlan } from '../../api/backups/cluster-backup-routes.ts';
import { keepText } from '../../api/volumes/backup-text.ts';
import { plural, shellWord, someLines, someOf } from '../../base/core/text.ts';
import { parseTarget } from '../../model/backup-target.ts';

const namedMax = 10;

export function planLines(target: string, plan: BackupPlan, takesOver: boolean): string[] {
  const { volumes, images, gaps, warnings } = plan;
  const here = volumes.flatMap(({ name, ownTarget }) => (ownTarget === undefined ? name : []));
  const own = volumes.flatMap(({ name, ownTarget }) =>
    ownTarget === undefined ? [] : `  volume ${name}, in its own target ${ownTarget}`,
  );
  const named = (all: readonly string[], word: string) =>
    `${plural(all.length, word)}${all.length === 0 ? '' : ` (${someOf(all, namedMax)})`}`;
  return [
    `Each backup in ${target} holds:`,
    '  the store, with the secrets and the CAs',
    `  ${named(here, 'volume')}, and those that come later`,
    ...someLines(own, namedMax),
    `  ${named(images, 'image')} that no registry has, and those that come later`,
    ...(gaps.length === 0
      ? []
      : [
          'It does not hold:',
          ...someLines(
            gaps.map(({ text }) => `  ${text}`),
            2 * namedMax,
          ),
        ]),
    ...(plan.retention?.keep === undefined ? [] : [`Retention: ${keepText(plan.retention.keep)}`]),
    ...(plan.holds === 'locked'
      ? ['The target holds backups already. Their passphrase becomes that of this cluster.']
      : []),
    ...(takesOver
      ? [
          'Warning: the cluster that owns the target now makes no more backups, and new ones push its old ones out.',
        ]
      : []),
    ...warnings.map((text) => `Warning: ${text}.`),
  ];
}

export interface LoginFiles {
  readonly sshKey?: string | undefined;
  readonly hostKey?: string | undefined;
}

/** All that somebody needs who has lost every host and this machine. */
export function recoverySheet(
  target: string,
  { sshKey = 'KEY', hostKey = 'HOST_KEY' }: LoginFiles,
): string[] {
  const kind = parseTarget(target)?.kind ?? 'folder';
  const { keep, flags } = {
    sftp: {
      keep: [`the SSH key ${sshKey}, and the host key ${hostKey}`],
      flags: ` --ssh-key ${shellWord(sshKey)} --host-key ${shellWord(hostKey)}`,
    },
    s3: { keep: ['the access key, for AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY'], flags: '' },
    folder: { keep: ['the disk with that directory. Mount it at the same path on the new hosts'], flags: '' },
  }[kind];
  return [
    'Recovery sheet. Keep these away from the hosts, and not only on this machine:',
    ...[`the target ${target}`, 'the passphrase. Skep does not store it', ...keep].map(
      (line) => `  - ${line}`,
    ),
    'When all hosts are lost, type:',
    `  skep host add --restore ${shellWord(target)}${flags} root@HOST...`,
  ];
}
