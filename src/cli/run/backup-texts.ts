/** The long help texts for `skep backup`. */

export const backupTexts = {
  manual: `
Use 'to' to set one backup target for the cluster state, all volumes and any images that are
not in a registry. Without a command, 'skep backup [NAME]' backs up now. If an application is
named like a command, write app:NAME. To restore an application or a volume, use
'skep restore'. To restore everything, use 'skep host add --restore'.

State files contain only the cluster state. Every server creates one hourly, under "backups"
in its data directory, and retains the latest 24 plus the last one from each of the past
seven days. Each file is a point-in-time snapshot of all records:
services and their environment variables, instances, tasks, settings and events. It is
readable only by its owner. Secrets and credentials remain encrypted, and can be decrypted
by one of the cluster's servers or with the passphrase set by 'skep backup passphrase'.

Examples:
  $ skep backup to sftp:bak@nas:/srv/skep
  $ skep backup
  $ skep backup shop
  $ skep backup ls shop
  $ skep backup save /mnt/nas/cluster.skep-backup`,
  to: `
Each backup contains the cluster state (including secrets and CAs), every volume, writable
bind mounts, and any images that are not in a registry. Skep shows the plan, prompts for a
passphrase and prints the recovery details you need to keep. To change an option, run the
command again. It requires the admin and console roles.

Targets:
  sftp:USER@HOST:/PATH     or sftp://USER@HOST:PORT//PATH. Without --ssh-key, Skep generates
                           a key in ~/.ssh. Without --host-key, it asks you to confirm the
                           server's key
  s3:HOST/BUCKET/PATH      or s3:http://HOST:PORT/BUCKET. Set AWS_ACCESS_KEY_ID,
                           AWS_SECRET_ACCESS_KEY and optionally AWS_DEFAULT_REGION
  /var/backups/skep/all    a directory under a path in cell.backupFolders. With several
                           hosts, it must be the same network share on all of them

To exclude a volume, run: skep volume backup-config VOLUME --off

Examples:
  $ skep backup to sftp:bak@nas:/srv/skep
  $ skep backup to s3:s3.example.com/backups/skep --passphrase-file passphrase --yes
  $ skep backup to sftp:bak@nas:/srv/skep --schedule 'every 6h' --keep last=8,daily=14`,
  save: `
The backup is a point-in-time snapshot, taken while the cluster keeps running. The file
appears only once it is complete and verified. It is readable only by its owner, and never
overwrites an existing file.

Examples:
  $ skep backup save cluster.skep-backup
  To store it on the server:
    $ skep backup save`,
  list: `
Pass a time or an ID from the list to 'skep restore'. "Replaced data" is what an earlier
restore replaced. Only admins see cluster backups, and the exit status is 9 if the list is
incomplete.

Each server keeps its own state files. Use --server to query a different server.

Examples:
  $ skep backup ls
  $ skep backup ls shop
  $ skep backup ls --state-files --server 10.0.0.2:7400`,
  verify: `
To check a full cluster backup instead, use 'skep backup now --check'.

A checksum over the whole file detects truncation or modification. The exit status is 1 if
the file is intact but contains records that Skep cannot read.

Example:
  $ skep backup verify cluster.skep-backup`,
  passphrase: `
Without a passphrase, only this cluster's servers can decrypt the secrets and credentials in
a backup. Once set, the passphrase applies to all future backups, including the hourly ones.
Existing backups keep their original passphrase. Skep does not store it.

The passphrase also unlocks the 'skep backup to' target. If you have such a target, a server
passes the passphrase to restic and starts a new backup immediately. Otherwise, it never
leaves this machine.

Examples:
  $ skep backup passphrase
  $ skep backup passphrase --passphrase-file /root/passphrase`,
  restore: `
This restores no volumes. To restore data, use 'skep restore' or, for a whole cluster,
'skep host add --restore'.

This host becomes the cluster's only server, with the state from the backup and the same
cluster ID. The previous etcd data is renamed, not deleted. When you start the agent again,
the other hosts reconnect automatically and adopt their running containers. A container is
stopped only if its volume needs to be released.

Containers started after the backup was taken keep running for 24 hours and are listed by
'skep events'. Anything that was running at the time of the backup but has since stopped is
started again.

The cluster's servers already have the key to decrypt secrets. On any other host, you are
prompted for the passphrase.

Stop the agents on the other servers first, because they still hold the old state. When the
restore finishes, it prints the commands to run on those hosts. If you have lost all hosts,
use 'skep host add --restore' instead.

Example:
  $ systemctl stop skep
  $ skep backup restore /var/lib/skep/backups/2026-11-21T224000Z-r81234.skep-backup
  $ systemctl start skep`,
} as const;
