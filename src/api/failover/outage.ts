/** What is happening to the applications of a host that is down, or whose Docker is. */
import { z } from 'zod';

export const outageSchema = z.object({
  /** Such as `host-c is down. shop fails over to host-b in about 40 s; no action is needed`. */
  headline: z.string(),
  /** `true` if something will not recover automatically. */
  needsAction: z.boolean(),
  /** The steps of each application's failover. `state` is `done`, `running`, `waiting` or `blocked`. */
  steps: z.array(z.object({ application: z.string(), text: z.string(), state: z.string() })),
});
export type Outage = Readonly<z.infer<typeof outageSchema>>;
