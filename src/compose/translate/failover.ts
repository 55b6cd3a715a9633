/** The `failover` key of `x-skep`: a duration, `lossless`, `off`, or a mapping. */
import { z } from 'zod';
import { exactSpan, withShortUnits } from '../../base/core/words.ts';
import { durationMs } from '../../model/units.ts';
import { type FailoverSetting, failoverSettingSchema, isLossless } from '../../model/volume-failover.ts';

const expected = 'must be a duration such as 15m or 2h, "lossless" or "off"';

const isFalse = (value: boolean | string | undefined): boolean => value === false || value === 'false';

const maxLossSchema = z.string({ error: expected }).superRefine((text, context) => {
  const maxLossMs = durationMs(withShortUnits(text));
  const message =
    maxLossMs === undefined
      ? expected
      : failoverSettingSchema.safeParse({ maxLossMs: Math.max(maxLossMs, 1) }).error?.issues[0]?.message;
  if (text !== 'off' && text !== 'lossless' && message !== undefined)
    context.addIssue({ code: 'custom', message });
});

export const failoverExtensionSchema = z.union([
  maxLossSchema,
  z.literal(false, { error: expected }),
  z
    .strictObject(
      {
        /** The longest period of writes that a failover may lose, such as `15m`. */
        maxLoss: maxLossSchema,
        /** Whether PostgreSQL gets a mirror. By default, only if it is the application's only protected data. */
        mirror: z.literal([true, false, 'true', 'false'], { error: 'must be true or false' }).optional(),
      },
      { error: expected },
    )
    .refine(
      ({ maxLoss, mirror }) => maxLoss !== 'lossless' || !isFalse(mirror),
      'cannot be lossless without a mirror',
    ),
]);
type FailoverExtension = z.infer<typeof failoverExtensionSchema>;

export function failoverOf(value: FailoverExtension | undefined): { failover?: FailoverSetting | false } {
  if (value === undefined) return {};

  const { maxLoss, mirror } =
    typeof value === 'object' ? value : { maxLoss: value || 'off', mirror: undefined };
  const maxLossMs = maxLoss === 'lossless' ? 0 : durationMs(withShortUnits(maxLoss));
  const choice = mirror !== undefined && maxLossMs !== 0 && { mirror: !isFalse(mirror) };
  return { failover: maxLossMs !== undefined && { maxLossMs, ...choice } };
}

export function failoverExtensionOf(
  setting: FailoverSetting | false | undefined,
): FailoverExtension | undefined {
  if (!setting) return setting === false ? 'off' : undefined;

  const maxLoss = isLossless(setting) ? 'lossless' : exactSpan(setting.maxLossMs);
  return setting.mirror === undefined ? maxLoss : { maxLoss, mirror: setting.mirror };
}
