/** The `failover` key of `x-skep`: a duration, `lossless`, `off`, or a mapping. */
import { z } from 'zod';
import { exactSpan } from '../../base/core/words.ts';
import { type FailoverSetting, failoverSettingSchema, isLossless } from '../../model/volume-failover.ts';
import { durationMs } from '../read/units.ts';

const expected = 'must be a duration such as 15m or 2h, "lossless" or "off"';

const maxLossSchema = z.string({ error: expected }).superRefine((text, context) => {
  const maxLossMs = durationMs(text);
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
        mirror: failoverSettingSchema.shape.mirror,
      },
      { error: expected },
    )
    .refine(
      ({ maxLoss, mirror }) => maxLoss !== 'lossless' || mirror !== false,
      'cannot be lossless without a mirror',
    ),
]);
type FailoverExtension = z.infer<typeof failoverExtensionSchema>;

export function failoverOf(value: FailoverExtension | undefined): { failover?: FailoverSetting | false } {
  if (value === undefined) return {};

  const { maxLoss, ...rest } = typeof value === 'object' ? value : { maxLoss: value || 'off' };
  const maxLossMs = maxLoss === 'lossless' ? 0 : durationMs(maxLoss);
  return { failover: maxLossMs !== undefined && { maxLossMs, ...rest } };
}

export function failoverExtensionOf(
  setting: FailoverSetting | false | undefined,
): FailoverExtension | undefined {
  if (!setting) return setting === false ? 'off' : undefined;

  const maxLoss = isLossless(setting) ? 'lossless' : exactSpan(setting.maxLossMs);
  return setting.mirror === false ? { maxLoss, mirror: false } : maxLoss;
}
