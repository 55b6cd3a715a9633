/** Detects names and values that look like passwords. `skep up` turns them into secrets, and cells redact them. */

const passwordWord =
  /PASS(WORD|WD|PHRASE)|(SECRET|TOKEN|APIKEY)S?(_|$)|(^|_)(PASS|PW|KEYS?|SALT|CREDENTIALS?)(_|$)|._PWD$/;
/** Names without a separator, such as `DBPASS`, and the variable of redis-cli. */
const joinedWord =
  /((DB|SQL|ROOT|ADMIN|USER|SMTP)(PASS|PWD?)|(SECRET|ACCESS|PRIVATE|MASTER|LICENSE)KEY)(_|$)|CLI_AUTH$/;
/** Names such as `DB_PASSWORD_FILE` and `TOKEN_TTL` describe a password without containing one. */
const aboutWord =
  /PUBLIC_KEY|_(FILE|PATH|DIR|URL|URI|HOST|PORT|DOMAIN|NAME|TYPE|MODE|METHOD|ALGORITHM|VERSION|IMAGE|TAG|HEADER|PREFIX|(EN|DIS)ABLED?|REQUIRED|LENGTH|SIZE|TTL|EXPIRY|EXPIRATION|LIFETIME|TIMEOUT|SECONDS|MINUTES|HOURS|DAYS)$/;
/**
 * Matches a password in a URL, or `password=…` in an option or connection string. Skips `$NAME`, which the container's
 * shell expands.
 */
export const innerPassword =
  /(?<=:\/\/[^\s:/@]{0,256}:)(?!\$\{?\w+\}?@)[^\s/@]+(?=@)|(?<=password=["']?)[^\s;&"'$`][^\s;&"']*/gi;

function isPasswordName(name: string): boolean {
  const words = name.replace(/(?<=[a-z])(?=[A-Z])|[.-]/g, '_').toUpperCase();
  return (passwordWord.test(words) || joinedWord.test(words)) && !aboutWord.test(words);
}

export const isPassword = (name: string, value: string): boolean =>
  isPasswordName(name) && !/^(|true|false|yes|no|on|off|0|1)$/i.test(value);

export const holdsPassword = (name: string, value: string): boolean =>
  isPassword(name, value) || value.search(innerPassword) >= 0;

/** `PW=x` before a command, `--password x`, and the short flags of mysql and redis-cli. */
const commandPassword =
  /(?:\b\w{0,32}(?:PASS|PWD|SECRET|TOKEN|AUTH)\w{0,32}=|--(?:require)?pass\w{0,8}[= ]| -p| -a )(?:'([^']+)'|"([^"]+)"|([^\s;&|]+))/g;

/** Returns the literal passwords in a shell command. */
export const passwordsOfCommand = (line: string): string[] => [
  ...(line.match(innerPassword) ?? []),
  ...[...line.matchAll(commandPassword)].map(([, single, double, bare]) => single ?? double ?? bare ?? ''),
];

/** Password prefixes: a long flag, the short flags of mysql and redis-cli, and the user in a Go DSN. */
const passwordPlace = [
  /--(?:[\w-]{0,32}(?:password|secret|token)|requirepass|masterauth)[= ](?!-)/,
  /\b(?:mysql|mariadb)[^;&|]{0,256} -p/,
  /\b(?:redis|valkey|keydb)-cli[^;&|]{0,256} (?:-a|--pass) /,
  /\w:(?=[^\s@]{1,256}@(?:tcp|unix)\()/,
].map(
  ({ source }) =>
    new RegExp(`${source}(?:'([^'$\`][^']*)'|"([^"$\`][^"]*)"|["']?([^\\s"'$\`][^\\s"';&|]*))`, 'dg'),
);

/** Returns the start and end of each literal password that `innerPassword` does not cover. */
export const spelledPasswordSpans = (line: string): [start: number, end: number][] =>
  passwordPlace
    .flatMap((place) => [...line.matchAll(place)])
    .map(({ 1: single, 2: double, 3: bare = '', indices = [] }) => {
      const [start = 0] = indices[1] ?? indices[2] ?? indices[3] ?? [];
      return [start, start + (single ?? double ?? bare.replace(/@(tcp|unix)\(.*/, '')).length];
    });

export const spelledPasswords = (line: string): string[] =>
  spelledPasswordSpans(line).map(([start, end]) => line.slice(start, end));

/** The name of a secret that holds such a password ends with this, and possibly a number. */
export const inlinePasswordSuffix = '_inline_password';
export const inlinePasswordRef = new RegExp(`${inlinePasswordSuffix}(_\\d+)?$`);

export const spellsPassword = (line: string): boolean => spelledPasswords(line).length > 0;
