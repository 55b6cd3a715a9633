/**
 * Terminals send the same bytes for Alt plus a key and for Escape followed by that key. It is treated as Alt if that
 * combination is currently bound, and otherwise as two keys.
 */

import { takesAlt } from '../consoles/workspace.ts';
import type { Key } from '../screen/key.ts';
import { lineEditor, typeKey } from '../screen/line-editor.ts';
import { type AppModel, type AppParts, topOf } from './app-model.ts';
import { offersOf } from './offers.ts';

export const escapeKey: Key = { name: 'escape', text: '', bytes: '\x1b' };

export function isAlt(model: AppModel, key: Key, parts: AppParts): boolean {
  if (model.inPanes && model.prompt === undefined) return takesAlt(model.workspace, key, parts.screens);
  const { page } = topOf(model);
  const isTyping = model.prompt !== undefined || page.typing;
  if (isTyping && typeKey(lineEditor(), key) !== undefined) return true;
  return model.prompt === undefined && offersOf(model, parts).actionOf(key.name) !== undefined;
}
