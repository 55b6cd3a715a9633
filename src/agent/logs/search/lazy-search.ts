/** Loads the search when a server first asks for one. An idle agent stays smaller so. */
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
