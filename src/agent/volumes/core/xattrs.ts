/**
 * Selects the extended attributes that copies and restores keep. Of `security.*`, the agent may change only file
 * capabilities, and labels such as SELinux's belong to the host anyway.
 */

/** Any xattr rule turns off rsync's default exclusion of `system.*`. ACLs are copied separately. */
const rsyncRules = ['+x_security.capability', '-x_security.*', '-x_system.*'];

export const rsyncXattrFlags = rsyncRules.map((rule) => `--filter=${rule}`);

/** A remote receiver gets the filters only with `--delete`, and would otherwise try to remove its own labels. */
export const rsyncReceiverXattrFlags = rsyncXattrFlags.map((flag) => `--remote-option=${flag}`);

/** For restic 0.18 and later. */
export const resticXattrFlags = ['user.*', 'security.capability', 'system.posix_acl_*'].map(
  (pattern) => `--include-xattr=${pattern}`,
);
