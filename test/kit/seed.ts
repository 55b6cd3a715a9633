/** Property tests try the same cases in every run, so CI fails only after a change. `SEED=N` tries other cases. */
import fc from 'fast-check';

fc.configureGlobal({ seed: Number(process.env['SEED'] ?? 1) });
