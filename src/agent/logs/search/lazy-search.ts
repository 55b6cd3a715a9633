/** Loads the search code on first use, to reduce an idle agent's memory. */
import type { SearchOptions, ServeSearch } from './serve-search.ts';

export function lazySearch(options: SearchOptions): { serve: ServeSearch } {
  let service: Promise<ServeSearch> | undefined;
  return {
    async serve(socket, request, signal) {
      service ??= import('./serve-search.ts').then(({ searchService }) => searchService(options));
      await (await service)(socket, request, signal);
    },
  };
}
