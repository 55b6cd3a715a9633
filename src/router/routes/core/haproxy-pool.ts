/**
 * The kernel picks an instance once per connection, so connections are only reused within the same half second. New
 * instances then get traffic right away, and removed ones stop getting it.
 */

/** Goes in the `global` section. Older versions key connection pools by SNI, even without TLS. */
export const poolKeyword: readonly string[] = [
  '.if version_atleast(3.0)',
  'setenv SKEP_POOL pool-conn-name',
  '.else',
  'setenv SKEP_POOL sni',
  '.endif',
];

/** Appended to each `server` line, because HAProxy 3.0.11 does not inherit it from `default-server`. */
export const shortlyShared = '"$SKEP_POOL" date(0,ms),div(500)';
