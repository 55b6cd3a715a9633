/** Output of the cluster backup commands. The caller escapes it. */

import type { BackupPlan } from '../../api/backups/cluster-backup-routes.ts';
import { plural, shellWord, someLines, someOf } from '../../base/core/text.ts';
import { parseTarget } from '../../model/backup-target.ts';
import { directorySizeText } from '../../wording/backups/directory-text.ts';
import { proposalCommand, retentionText } from '../../wording/volumes/backup-text.ts';

const namedMax = 10;

export function planLines(target: string, plan: BackupPlan, takesOver: boolean): string[] {
  const { volumes, images, gaps, warnings } = plan;
  const { keep, hasExplicitKeep } = plan.retention ?? {};
  const directories = plan.bindMounts?.directories ?? [];
  const here = volumes.flatMap(({ name, ownTarget }) => (ownTarget === undefined ? name : []));
  const own = volumes.flatMap(({ name, ownTarget }) =>
    ownTarget === undefined ? [] : `  volume ${name}, backed up separately to ${ownTarget}`,
  );
  const named = (all: readonly string[], word: string) =>
    `${plural(all.length, word)}${all.length === 0 ? '' : ` (${someOf(all, namedMax)})`}`;
  return [
    `Each backup in ${target} includes:`,
    '  the cluster state, including secrets and CAs',
    `  ${named(here, 'volume')}, plus any added later`,
    ...someLines(own, namedMax),
    ...(directories.length === 0
      ? []
      : [
          `  ${plural(directories.length, 'bind mount')}, plus any added later. To leave one out, add --exclude PATH`,
          ...directories.map((directory) => `    ${directorySizeText(directory)}`),
        ]),
    `  ${named(images, 'image')} not available from a registry, plus any added later`,
    ...(gaps.length === 0
      ? []
      : [
          'Not included:',
          ...someLines(
            gaps.map(({ text }) => `  ${text}`),
            2 * namedMax,
          ),
        ]),
    ...(keep === undefined ? [] : [`Retention: ${retentionText({ keep, hasExplicitKeep })}`]),
    ...(plan.holds === 'locked'
      ? ['The target already contains a backup repository. This cluster will use its passphrase.']
      : []),
    ...(takesOver
      ? [
          "Warning: the cluster that currently uses this target will no longer be backed up, and this cluster's retention policy will eventually delete that cluster's backups.",
        ]
      : []),
    ...volumes
      .flatMap(({ name, proposal }) =>
        proposal
          ? `To include a database dump in the backups of ${name}: ${proposalCommand(name, proposal)}`
          : [],
      )
      .slice(0, namedMax),
    ...warnings.map((text) => `Warning: ${text}.`),
  ];
}

export interface LoginFiles {
  readonly sshKey?: string | undefined;
  readonly hostKey?: string | undefined;
}

/** Lists everything needed to recover after losing all hosts and this machine. */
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
    folder: {
      keep: ['the disk containing the backup directory. Mount it at the same path on the new hosts'],
      flags: '',
    },
  }[kind];
  return [
    'Recovery details. Store these outside the cluster, and not only on this machine:',
    ...[`the target ${target}`, 'the passphrase. Skep does not store it', ...keep].map(
      (line) => `  - ${line}`,
    ),
    'If you lose all hosts, run:',
    `  skep host add --restore ${shellWord(target)}${flags} root@HOST...`,
  ];
}
