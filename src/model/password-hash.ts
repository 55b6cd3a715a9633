/** The htpasswd hash formats that routes accept. */

/** HAProxy verifies `quick` hashes on every request, in at most 3 ms. It caches the results for slower kinds. */
export type HashKind = 'quick' | 'bcrypt' | 'apr1' | 'sha1';

const forms: readonly (readonly [RegExp, HashKind])[] = [
  [/^\$5\$(rounds=([1-4]\d{3}|5000)\$)?[\w./]{1,16}\$[\w./]{43}$/, 'quick'],
  [/^\$6\$(rounds=([1-4]\d{3}|5000)\$)?[\w./]{1,16}\$[\w./]{86}$/, 'quick'],
  [/^\$1\$[\w./]{1,8}\$[\w./]{22}$/, 'quick'],
  [/^\$2[aby]\$0[45]\$[\w./]{53}$/, 'quick'],
  [/^\$2[aby]\$(0[6-9]|1[0-2])\$[\w./]{53}$/, 'bcrypt'],
  [/^\$apr1\$[\w./]{1,8}\$[\w./]{22}$/, 'apr1'],
  [/^\{SHA\}[A-Za-z0-9+/]{27}=$/, 'sha1'],
];

export const hashKindOf = (hash: string): HashKind | undefined =>
  forms.find(([form]) => form.test(hash))?.[1];

/** True if verifying the hash would block other clients for half a second or more. */
export const isTooSlow = (hash: string): boolean =>
  hashKindOf(hash) === undefined && /^\$(2[aby]\$(1[3-9]|[2-9])|[56]\$rounds|y\$)/.test(hash);
