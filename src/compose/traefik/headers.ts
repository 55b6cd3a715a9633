/** The `headers` middleware. */
import { routeShape } from '../../model/route.ts';
import type { Apply } from './effects.ts';
import { isFalse, isTrue, type Settings, valueOf } from './settings.ts';

/** Settings that map directly to a response header's value. */
const valued = new Map([
  ['customframeoptionsvalue', 'X-Frame-Options'],
  ['custombrowserxssvalue', 'X-XSS-Protection'],
  ['contentsecuritypolicy', 'Content-Security-Policy'],
  ['contentsecuritypolicyreportonly', 'Content-Security-Policy-Report-Only'],
  ['referrerpolicy', 'Referrer-Policy'],
  ['permissionspolicy', 'Permissions-Policy'],
  ['featurepolicy', 'Feature-Policy'],
  ['publickey', 'Public-Key-Pins'],
]);

const switched = new Map<string, readonly [string, string]>([
  ['framedeny', ['X-Frame-Options', 'DENY']],
  ['contenttypenosniff', ['X-Content-Type-Options', 'nosniff']],
  ['browserxssfilter', ['X-XSS-Protection', '1; mode=block']],
]);

const withoutEffect =
  /^(sts(includesubdomains|preload)|forcestsheader|ssltemporaryredirect|sslproxyheaders|hostsproxyheaders)/;

function strictTransport(settings: Settings, seconds: string): string {
  const has = (key: string): boolean => isTrue(valueOf(settings, key));
  return `max-age=${seconds}${has('stsincludesubdomains') ? '; includeSubDomains' : ''}${has('stspreload') ? '; preload' : ''}`;
}

export const headers: Apply = (settings, effects, at) => {
  // An explicit value overrides a boolean option for the same header.
  for (const one of settings.toSorted((a, b) => Number(switched.has(b.key)) - Number(switched.has(a.key)))) {
    const { key, written, value } = one;
    const set = (into: typeof effects.requestHeaders, name: string, text: string): void => {
      if (routeShape.requestHeaders.safeParse([{ name, value: text }]).success)
        into.set(name.toLowerCase(), { name, value: text });
      else at(one).refuse('Headers must have a valid name and a value of at most 4096 ASCII characters.');
    };
    const custom = /^custom(request|response)headers\.(.+)$/i.exec(written);
    const [name, fixed] = switched.get(key) ?? [valued.get(key)];
    if (custom)
      set(
        /^request$/i.test(custom[1] ?? '') ? effects.requestHeaders : effects.responseHeaders,
        custom[2] ?? '',
        value,
      );
    else if (isFalse(value) || value === '' || withoutEffect.test(key)) continue;
    else if (name !== undefined) set(effects.responseHeaders, name, fixed ?? value.replace(/\s+/g, ' '));
    else if (key === 'stsseconds')
      set(effects.responseHeaders, 'Strict-Transport-Security', strictTransport(settings, value));
    else if (key === 'sslredirect') effects.toHttps = true;
    else if (key.startsWith('allowedhosts'))
      at(one).refuse(
        "Skep routes do not support this Host header check. List the allowed hostnames in the router's rule, and remove this setting.",
      );
    else if (/^(accesscontrol|addvaryheader)/.test(key))
      at(one).warn('Skep routes do not support CORS settings. Set the CORS headers in the application.');
    else at(one).warn(`Skep routes do not support ${written}, so it is ignored.`);
  }
};
