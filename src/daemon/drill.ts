/**
 * Prepares the store and CAs for a recovery drill. The drill and the real cluster do not accept each other's
 * certificates.
 */
import { randomName } from '../base/core/rng.ts';
import { systemClock } from '../base/node/system-clock.ts';
import { systemRng } from '../base/node/system-rng.ts';
import { drillPrefix } from '../model/recovery.ts';
import { putJson } from '../server/auth/records.ts';
import { DrillRecords } from '../server/recovery/core/drill-records.ts';
import { type BackupFile, readBackup } from '../store/backup-file.ts';
import { decode } from '../store/core/codec.ts';
import { caSetKey, parseKey } from '../store/core/keys.ts';
import type { Kind, RecordOf } from '../store/core/kinds.ts';
import type { AgentConfig } from './core/agent-config.ts';
import { newCaSet, selfSigned } from './found.ts';
import type { Adoption } from './new-store.ts';

async function recordsIn<K extends Kind>(file: BackupFile, kind: K): Promise<RecordOf<K>[]> {
  const found: RecordOf<K>[] = [];
  for await (const portion of readBackup(file))
    for (const { key, value } of portion) {
      const record = parseKey(key)?.kind === kind ? decode(kind, value) : undefined;
      if (record?.ok === true) found.push(record.value);
    }
  return found;
}

/** Plans the drill without writing anything. */
export async function planDrill(
  config: AgentConfig,
  file: BackupFile,
  recoveredAt: number,
): Promise<Adoption> {
  const records = new DrillRecords({
    volumes: await recordsIn(file, 'volume'),
    rehearsals: await recordsIn(file, 'rehearsal'),
    routes: await recordsIn(file, 'route'),
  });
  const context = { config, clock: systemClock };
  const authorities = { ...(await newCaSet(context, drillPrefix + randomName(systemRng, 10))), recoveredAt };
  const { host: signed, puts } = await selfSigned(context, authorities);
  return {
    signed,
    isNeeded: true,
    puts: [putJson(caSetKey, authorities), ...puts, ...records.own],
    admit: (put) => records.admit(put),
  };
}
