/**
 * Measures placements per second for Diego's mix of 250,000 instances on 1,250 empty cells in one auction, against a
 * linear scan. The scan's cost per placement depends only on the cells, so it gets a tenth of the work. `cost_ratio` is
 * the cost per placement at 1,250 cells divided by that at 100. It repeats the same 16,000 instances for both, to
 * exclude the memory cost of 250,000.
 */
import type { AuctionCell } from '../src/model/auction.ts';
import { auctionMixCells, auctionMixWork, auctionRate, scanRate } from './auction-mix.ts';
import { fullUnits } from './mix.ts';
import { type BenchOptions, type Measured, median } from './report.ts';

export const ratioOf = { figure: 'rate_per_s', better: 'more' } as const;

const smallUnits = 80;

export async function measure({ quick, say }: BenchOptions): Promise<Measured> {
  const samples = quick ? 1 : 5;
  const units = quick ? fullUnits / 10 : fullUnits;
  const [cells, work] = [auctionMixCells(units), auctionMixWork(units)];
  const [fewCells, littleWork] = [auctionMixCells(smallUnits), auctionMixWork(smallUnits)];
  const scanWork = work.slice(0, work.length / 10);
  // Repeat the small workload equally for both cell counts, so that the JIT has warmed up for each.
  const repeats = Math.ceil(work.length / littleWork.length);
  const littleOn = (some: readonly AuctionCell[]): number => {
    const all = Array.from({ length: repeats }, () => auctionRate(some, littleWork));
    return all.length / all.reduce((sum, rate) => sum + 1 / rate, 0);
  };
  const rates = { ours: [] as number[], many: [] as number[], few: [] as number[], scan: [] as number[] };
  for (let round = 0; round < samples; round++) {
    rates.few.push(littleOn(fewCells));
    rates.many.push(littleOn(cells));
    rates.ours.push(auctionRate(cells, work));
    rates.scan.push(scanRate(cells, scanWork));
    say(
      `${round + 1}: ${Object.entries(rates).map(([who, all]) => `${who} ${Math.round(all.at(-1) ?? 0)}/s`)}`,
    );
  }
  const rate = median(rates.ours);
  return {
    ours: {
      rate_per_s: rate,
      seconds: work.length / rate,
      cells: cells.length,
      little_at_100_cells: median(rates.few),
      little_at_all_cells: median(rates.many),
      cost_ratio: median(rates.few) / median(rates.many),
    },
    peers: { scan: { rate_per_s: median(rates.scan) } },
    samples,
  };
}
