import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

setFlagsFromString('--expose-gc');

/** So that a measurement does not pay for the garbage of the one before. */
export const collectGarbage = runInNewContext('gc') as () => void;
