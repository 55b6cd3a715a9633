import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

setFlagsFromString('--expose-gc');

/** Keeps one measurement from paying for the previous one's garbage. */
export const collectGarbage = runInNewContext('gc') as () => void;
