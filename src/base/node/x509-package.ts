/** Isolates the X.509 library, so that an agent loads it only to issue a certificate. */
// Must come first: the package cannot be loaded without it.
import 'reflect-metadata';
import * as x509 from '@peculiar/x509';

export { x509 };
