/** Options, rights and devices in words: what a container asks for, and what a cell offers. */
import type { ContainerOptions } from '../../model/container-options.ts';
import { type AsksDevices, gpu } from '../../model/devices.ts';
import type { CellView } from './row-shapes.ts';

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

const usersMax = 8;

/** The devices of a cell, and the rights that it allows. */
export function offerFacts({
  presence: { devices = [], allowed },
  usedDevices = [],
}: CellView): { readonly key: string; readonly text: string }[] {
  const facts = [...new Set([...devices, ...usedDevices].map(({ name }) => name))].map((name) => {
    const { count = 0, problem } = devices.find((one) => one.name === name) ?? {};
    const users = usedDevices.filter((one) => one.name === name);
    const used = users.reduce((sum, one) => sum + one.count, 0);
    const names = users
      .map(({ by }) => by)
      .sort()
      .slice(0, usersMax)
      .join(', ');
    const by = used === 0 ? '' : ` (${names}${users.length > usersMax ? ', …' : ''})`;
    const text = `${used} used${by}, ${Math.max(0, count - used)} free${problem === undefined ? '' : `; ${problem}`}`;
    return name === gpu ? { key: 'GPUs', text } : { key: 'device', text: `${name}: ${text}` };
  });
  const { allowPrivileged, allowCapabilities = [], allowSysctls = [], allowUlimits = [] } = allowed ?? {};
  const rights = allowPrivileged
    ? ['privileged containers, and so all other rights']
    : [
        ...allowCapabilities.map((name) => `capability ${name}`),
        ...allowSysctls.map((name) => `sysctl ${name}`),
        ...allowUlimits.map((name) => `ulimit ${name}`),
      ];
  return rights.length === 0 ? facts : [...facts, { key: 'allows', text: rights.join(', ') }];
}
