/** The options and devices of a container in words, for differences and descriptions. */
import type { ContainerOptions } from '../../model/container-options.ts';
import type { AsksDevices } from '../../model/devices.ts';

/** `text` is undefined when the option is not set. Then `usual` holds. */
type Fact = readonly [name: string, text: string | undefined, usual: string];

export function optionFacts(work: ContainerOptions & AsksDevices): readonly Fact[] {
  const { ulimits = [], sysctls = [], tmpfs = [], shmMb } = work;
  return [
    list('capabilities added', work.capAdd),
    list('capabilities dropped', work.capDrop),
    flag('read-only', work.readOnly),
    list(
      'tmpfs',
      tmpfs.map(({ path, options }) => (options === undefined ? path : `${path}:${options}`)),
    ),
    ['/dev/shm', shmMb === undefined ? undefined : `${shmMb} MiB`, "the engine's default"],
    flag('init', work.init),
    flag('terminal', work.tty),
    ['stop signal', work.stopSignal, "the image's own"],
    list(
      'ulimits',
      ulimits.map(({ name, soft, hard }) => `${name}=${soft}${soft === hard ? '' : `:${hard}`}`),
    ),
    list(
      'sysctls',
      sysctls.map(({ name, value }) => `${name}=${value}`),
    ),
    ['host name', work.hostname, "the container's id"],
    ['GPUs', work.gpus?.toString(), 'none'],
    list('devices', work.devices),
  ];
}

const list = (name: string, items: readonly string[] = []): Fact => [
  name,
  items.join(', ') || undefined,
  'none',
];
const flag = (name: string, isOn = false): Fact => [name, isOn ? 'yes' : undefined, 'no'];
