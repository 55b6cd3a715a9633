/** Builds the one context that a server's API and leader loops share. */

import type { ApiContext } from './context.ts';
import { CellImageLookup } from './images/images.ts';
import { ViewHub } from './views/hub.ts';

type Derived = Pick<ApiContext, 'images' | 'views'>;

export const createContext = <Parts extends Omit<ApiContext, keyof Derived>>(
  parts: Parts,
): Parts & Derived => ({
  ...parts,
  images: new CellImageLookup(parts),
  views: new ViewHub(parts),
});
