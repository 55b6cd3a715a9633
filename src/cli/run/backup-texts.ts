/** The help texts of `skep backup`, in a file of their own because of their length. */

export const backupTexts = {
  manual: `
Every server makes a backup each hour. It keeps the newest 24, and the last one of each of
the past seven days, in the directory "backups" of its data directory. A backup holds every record
of the store at one moment: LRPs with their environment, instances, tasks, settings, the
events. Only its owner can read it. Secrets and logins stay encrypted in it: a server of
the cluster opens them, or the passphrase that you set with 'skep backup passphrase'.

Examples:
  $ skep backup save /mnt/nas/cluster.skep-backup
  $ skep backup ls
  $ skep backup verify /mnt/nas/cluster.skep-backup`,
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
keep the passphrase that they had. It never leaves this machine, and Skep does not store it.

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
end, this command prints what to type on those hosts.

Example:
  $ systemctl stop skep
  $ skep backup restore /var/lib/skep/backups/2026-11-21T224000Z-r81234.skep-backup
  $ systemctl start skep`,
} as const;
