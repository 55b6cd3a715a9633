import { expect, test } from 'vitest';
import { profileOf } from '../../blessed/profile.ts';
import { asciiGlyphs, glyphsFor, unicodeGlyphs } from './theme.ts';

const LANG = 'C.UTF-8';

test('uses ASCII glyphs without UTF-8 and on the Linux console', () => {
  for (const TERM of ['linux', 'linux-16color', 'screen.linux'])
    expect(glyphsFor(profileOf({ TERM, LANG }))).toBe(asciiGlyphs);
  expect(glyphsFor(profileOf({ TERM: 'xterm', LANG: 'C' }))).toBe(asciiGlyphs);
  expect(glyphsFor(profileOf({ TERM: 'xterm', LANG }))).toBe(unicodeGlyphs);
});

test('every glyph has an ASCII fallback', () => {
  expect(JSON.stringify(asciiGlyphs)).toMatch(/^[\x20-\x7e]*$/);
  expect(Object.values(asciiGlyphs.severity).join('')).toBe('+!x-');
  expect(asciiGlyphs.levels.join('')).toBe(' .:-=+*#@');
});
