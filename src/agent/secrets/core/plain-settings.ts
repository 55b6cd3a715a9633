/** Ordinary settings from env files, which logs do not mask. Both the name and the form of the value must match. */

const isNumberUpTo = (max: number) => (value: string) => /^[1-9]\d*$/.test(value) && Number(value) <= max;
const matches = (form: RegExp) => (value: string) => form.test(value);

/** Names match as a suffix, because of prefixes such as `DB_` and the name of the env file. */
const allowlist: readonly (readonly [RegExp, (value: string, domains: readonly string[]) => boolean])[] = [
  [/(^|_)PORT$/, isNumberUpTo(65_535)],
  [/(^|_)P?[UG]ID$/, isNumberUpTo(65_535)],
  [/(^|_)UMASK$/, matches(/^0[0-7]{3}$/)],
  [
    /(^|_)(TZ|TIME_?ZONE)$/,
    matches(
      /^(Africa|America|Antarctica|Asia|Atlantic|Australia|Etc|Europe|Indian|Pacific|US)(\/[A-Z][A-Za-z_-]{1,19}){1,2}$/,
    ),
  ],
  [/(^|_)(LANG|LANGUAGE|LOCALE|LC_ALL)$/, matches(/^(C|[a-z]{2}[_-][A-Z]{2})(\.(UTF-8|utf8))?$/)],
  [
    /(^|_)(DOMAIN|DOMAIN_NAME|HOST|HOSTNAME|SERVER_NAME|URL|ORIGIN)$/,
    (value, domains) => domains.includes(value.replace(/^https?:\/\/|\/$/g, '')),
  ],
];

const sensitiveName = /(^|_)(SECRET|PRIVATE|HIDDEN|PIN|PASS\w*|TOKEN|KEY)_/;

/** @param domains the hostnames of the application's routes */
export const isPlainSetting = (name: string, value: string, domains: readonly string[]): boolean =>
  !sensitiveName.test(name) &&
  allowlist.some(([names, hasForm]) => names.test(name) && hasForm(value, domains));

/** A whole line such as `PORT=3000`, `"port": 3000,` or `server_name shop.test;`. A comment could hold anything. */
const settingLine = /^(?:export )?["']?([\w.-]{1,64})["']?(?:\s*[=:]\s*|\s+)["']?([^\s"',;]+)["']?[,;]?$/;

/** Removes the lines of a config file that contain nothing but an ordinary setting. */
export function withoutPlainSettings(text: string, domains: readonly string[]): string {
  return text.replace(/^.+$/gm, (line) => {
    const [, name = '', value = ''] = settingLine.exec(line.trim()) ?? [];
    // The placeholder is too short to be masked, and keeps a multi-line secret multi-line.
    return isPlainSetting(name.toUpperCase().replace(/[.-]/g, '_'), value, domains) ? '-' : line;
  });
}
