/** GPUs and named devices, as the cluster counts them. Only a cell knows which container has which. */

/** The name under which GPUs count among the devices. */
export const gpu = 'gpu';

export interface AsksDevices {
  readonly gpus?: number | undefined;
  readonly devices?: readonly string[] | undefined;
}
