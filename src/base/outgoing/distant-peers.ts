import { setDefaultAutoSelectFamilyAttemptTimeout } from 'node:net';

/**
 * When a name has several addresses, Node gives up each but the last after a fraction of a second. Another continent is
 * further away than that. This time allows for one lost packet too.
 */
export const waitForDistantPeers = (): void => setDefaultAutoSelectFamilyAttemptTimeout(2_000);
