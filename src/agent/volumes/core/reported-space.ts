/** Decides when a change in free space is worth a write to the store. */
import { hasDrifted } from '../../../api/volumes/volume-protocol.ts';
import { isBelow, poolThresholds, type Space, type VolumeDisk } from '../../../model/volume-disk.ts';

/** Keeps the last reported figures while they are close to the measured ones, and lead to the same pool problems. */
export function steadied(measured: VolumeDisk, last: VolumeDisk | undefined): VolumeDisk {
  const { pool } = measured;
  const thresholds = pool ? Object.values(poolThresholds) : [];
  const steady = <S extends Space>(now: S, known: Space | undefined): S => {
    if (known === undefined || now.freeMb === undefined || hasDrifted(known.freeMb, now.freeMb)) return now;

    const kept = { ...now, freeMb: known.freeMb };
    return thresholds.every((percent) => isBelow(kept, percent) === isBelow(now, percent)) ? kept : now;
  };

  const file = pool?.file && { ...pool.file, disk: steady(pool.file.disk, last?.pool?.file?.disk) };
  return { ...steady(measured, last), ...(pool && file && { pool: { ...pool, file } }) };
}
