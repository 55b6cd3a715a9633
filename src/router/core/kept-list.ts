/** Persists the service list across agent restarts. */
import { z } from 'zod';
import { listedCellSchema, listedServiceSchema } from '../../api/networking/service-list.ts';
import type { KnownServices } from './list.ts';

export const keptListSchema = z.object({
  v: z.literal(1),
  epoch: z.number(),
  revision: z.number(),
  range: z.string(),
  cells: z.array(listedCellSchema),
  services: z.array(listedServiceSchema),
});

/** Keeps each step to about a millisecond. */
const servicesPerStep = 200;

/**
 * Serializes the list in short steps. Omits the `silent` flags, since those cells may have recovered by the time it is
 * read.
 */
export function* keptListSteps(known: KnownServices): Generator<void, string> {
  const { epoch, revision, range } = known;
  const cells = [...known.cells.values()].map(({ silent: _now, ...cell }) => cell);
  // Copy the services, because the map may change while this generator yields.
  const services = [...known.services.values()];
  const texts: string[] = [];
  for (const [place, service] of services.entries()) {
    if (place > 0 && place % servicesPerStep === 0) yield;
    texts.push(JSON.stringify(service));
  }
  const head = JSON.stringify({ v: 1, epoch, revision, range, cells });
  return `${head.slice(0, -1)},"services":[${texts.join(',\n')}]}\n`;
}

/** Throws if the text is not a valid list. */
export function readKeptList(text: string): KnownServices {
  const { epoch, revision, range, cells, services } = keptListSchema.parse(JSON.parse(text));
  return {
    epoch,
    revision,
    range,
    cells: new Map(cells.map((cell) => [cell.cell, cell])),
    services: new Map(services.map((service) => [service.guid, service])),
  };
}
