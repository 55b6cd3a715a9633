/** Backups written by `skep backup save` in past releases. See released/make.sh for their contents. */
import { join } from 'node:path';

export const releasedPassphrase = 'five words that nobody guesses';

export const releasedBackups = [
  { commit: '2c18f6e', lrps: ['web'] },
  { commit: '186cbe85', lrps: ['db', 'web'] },
  { commit: 'ebac42c1', lrps: ['db', 'web'] },
  { commit: '98cb06ca', lrps: ['db', 'web'] },
  { commit: 'ce362a99', lrps: ['db', 'web'] },
  { commit: '261c1e38', lrps: ['db', 'web'] },
  { commit: 'e526043b1', lrps: ['db', 'web'] },
].map((one) => ({ ...one, file: join(import.meta.dirname, 'released', `${one.commit}.skep-backup`) }));
