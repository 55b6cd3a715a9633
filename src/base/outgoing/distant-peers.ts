import { setDefaultAutoSelectFamilyAttemptTimeout } from 'node:net';

/**
 * For a name with several addresses, Node abandons all but the last after a fraction of a second, which is too short
 * across continents. This timeout also allows for one lost packet.
 */
export const waitForDistantPeers = (): void => setDefaultAutoSelectFamilyAttemptTimeout(2_000);
