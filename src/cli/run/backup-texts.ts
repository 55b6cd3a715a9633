/** The help texts of `skep backup`, in a file of their own because of their length. */

export const backupTexts = {
  manual: `
'to' chooses one target for the store, all volumes and the images that no registry has. 'now',
'show' and 'off' are about that target. 'skep host add --restore' brings everything back.

The other commands are about files that hold only the store.
Every server makes such a backup each hour. It keeps the newest 24, and the last one of each of
the past seven days, in the directory "backups" of its data directory. A backup holds every record
of the store at one moment: LRPs with their environment, instances, tasks, settings, the
events. Only its owner can read it. Secrets and logins stay encrypted in it: a server of
the cluster opens them, or the passphrase that you set with 'skep backup passphrase'.

Examples:
  $ skep backup to sftp:bak@nas:/srv/skep
  $ skep backup now
  $ skep backup save /mnt/nas/cluster.skep-backup
  $ skep backup ls
  $ skep backup verify /mnt/nas/cluster.skep-backup`,
  to: `
Each backup holds the store with the secrets and the CAs, every volume, and each image that no
registry has. Skep shows the plan, asks for a passphrase, and prints what you must keep. Repeat
the command to change an option. It needs the roles admin and console.

Targets:
  sftp:USER@HOST:/PATH         or sftp://USER@HOST:PORT//PATH. Without --ssh-key, Skep makes a key
                               in ~/.ssh. Without --host-key, it shows the server's key to confirm
  s3:HOST/BUCKET/PATH          with the environment variables AWS_ACCESS_KEY_ID,
                               AWS_SECRET_ACCESS_KEY and perhaps AWS_DEFAULT_REGION;
                               or s3:http://HOST:PORT/BUCKET
  /var/backups/skep/all        a directory below one of cell.backupFolders. With several hosts,
                               it must be one network disk on all of them

To leave a volume out: skep volume backup VOLUME --off

Examples:
  $ skep backup to sftp:bak@nas:/srv/skep
  $ skep backup to s3:s3.example.com/backups/skep --passphrase-file passphrase --yes
  $ skep backup to sftp:bak@nas:/srv/skep --schedule 'every 6h' --keep last=8,daily=14`,
  save: `
The backup holds the state of one moment, and the cluster works on meanwhile. The file
appears only when it is complete and checked. Only its owner can read it, and it never
replaces another file.

Examples:
  $ skep backup save cluster.skep-backup
  With the server's own backups:
    $ skep backup save`,
  list: `
Each server has its own backups. To ask another server, use --server.

Example:
  $ skep backup ls --server 10.0.0.2:7400`,
  verify: `
A checksum covers the whole file, so you learn when a part is missing or was changed. The
exit status is 1 when the file is complete but holds records that Skep cannot read.

Example:
  $ skep backup verify cluster.skep-backup`,
  passphrase: `
Without a passphrase, only the servers of this cluster can open the secrets and logins in a
backup. Set it once: it counts for all later backups, the hourly ones too. Older backups
keep the passphrase that they had. Skep does not store it.

It also opens the target of 'skep backup to'. With such a target, a server gives it to restic,
and a new backup follows at once. Otherwise it never leaves this machine.

Examples:
  $ skep backup passphrase
  $ skep backup passphrase --passphrase-file /root/passphrase`,
  restore: `
This host becomes the only server of its cluster, with the state of the backup and the same
cluster id. Skep renames the old store and does not delete it. When the agent runs again,
the cells come back by themselves and adopt what runs. A container stops only to free a volume.

The backup does not know containers that started after it was made. They run on for 24
hours, and 'skep events' lists them. Skep starts again what ran at the time of the backup
and no longer runs.

A server of the cluster has the key of the secrets. Any other host asks for the passphrase.

Stop the agents of the other servers first, because they still have the old state. At the
end, this command prints what to type on those hosts. If all hosts are lost, use
'skep host add --restore' instead.

Example:
  $ systemctl stop skep
  $ skep backup restore /var/lib/skep/backups/2026-11-21T224000Z-r81234.skep-backup
  $ systemctl start skep`,
} as const;
