/** Describes the options, privileges and devices that a container requests and a cell offers. */

import type { CellView } from '../../api/workloads/row-shapes.ts';
import type { Healthcheck } from '../../model/check.ts';
import type { ContainerOptions } from '../../model/container-options.ts';
import { type AsksDevices, gpu } from '../../model/devices.ts';

/** `text` is undefined if the option is unset, in which case the default `usual` applies. */
type Fact = readonly [name: string, text: string | undefined, usual: string];

type Work = ContainerOptions & AsksDevices & { readonly memoryMb: number };

export function optionFacts(work: Work): readonly Fact[] {
  const { ulimits = [], sysctls = [], tmpfs = [], shmMb, memoryReservationMb: reserved, logging } = work;
  const { networks = [], extraHosts = [] } = work;
  return [
    ...dockerFacts(work),
    list('capabilities added', work.capAdd),
    list('capabilities dropped', work.capDrop),
    flag('read-only', work.readOnly),
    list(
      'tmpfs',
      tmpfs.map(({ path, options }) => (options === undefined ? path : `${path}:${options}`)),
    ),
    ['/dev/shm', shmMb === undefined ? undefined : `${shmMb} MiB`, 'engine default'],
    flag('init', work.init),
    flag('terminal', work.tty),
    ['stop signal', work.stopSignal, 'image default'],
    list(
      'ulimits',
      ulimits.map(({ name, soft, hard }) => `${name}=${soft}${soft === hard ? '' : `:${hard}`}`),
    ),
    list(
      'sysctls',
      sysctls.map(({ name, value }) => `${name}=${value}`),
    ),
    ['host name', work.hostname, 'container ID'],
    ['domain name', work.domainname, 'none'],
    flag('templates', work.templates),
    ['reserved memory', reserved === undefined ? undefined : `${reserved} MiB`, 'same as the memory limit'],
    list('more groups', work.groupAdd),
    list('security options', work.securityOpt),
    flag('processes of the host', work.pidMode === 'host'),
    [
      'log driver',
      logging &&
        [
          logging.driver,
          ...Object.entries(logging.options ?? {})
            .map(logOptionText)
            .sort(),
        ].join(' '),
      'json-file',
    ],
    ['network', work.networkMode, 'application network'],
    ['inner networks', work.innerNetworks && (work.innerNetworks.join(', ') || 'none'), 'all'],
    list(
      'shared networks',
      networks.map(({ name, aliases = [] }) =>
        aliases.length === 0 ? name : `${name} (as ${aliases.join(', ')})`,
      ),
    ),
    list(
      'more hosts',
      extraHosts.map(({ name, address }) => `${name}=${address}`),
    ),
    ['name servers', work.dns?.join(', '), "Skep's"],
    ['searched domains', work.dnsSearch && (work.dnsSearch.join(', ') || 'none'), 'host default'],
    list('resolver options', work.dnsOptions),
    ['GPUs', work.gpus?.toString(), 'none'],
    list('devices', work.devices),
  ];
}

function dockerFacts({ dockerDefaults: own, memoryMb }: Work): Fact[] {
  const swapMb = own === undefined || memoryMb === 0 ? 0 : (own.swapMb ?? memoryMb);
  return [
    ['rights', own && `Docker's defaults${own.noNewPrivileges ? ', no new privileges' : ''}`, 'strict'],
    ['input', own && !own.stdinOpen ? 'closed' : undefined, 'open'],
    ['swap', swapMb === 0 ? undefined : swapMb < 0 ? 'no limit' : `${swapMb} MiB`, 'none'],
    list('variables removed', own?.unsetEnv),
  ];
}

const logOptionText = ([name, value]: readonly [string, string]): string =>
  `${name}=${/token|password|secret/i.test(name) ? '(hidden)' : value}`;

/** Describes only what the definition sets. The rest comes from the image. */
export function healthcheckText({ test, retries, ...times }: Healthcheck): string {
  const spans = [
    ['interval', times.intervalMs],
    ['timeout', times.timeoutMs],
    ['start period', times.startPeriodMs],
    ['start interval', times.startIntervalMs],
  ] as const;
  return [
    test === undefined
      ? 'image default'
      : test[0] === 'CMD'
        ? JSON.stringify(test.slice(1))
        : test.slice(1).join(' '),
    ...spans.flatMap(([name, ms]) => (ms === undefined ? [] : [`${name} ${ms / 1_000} s`])),
    ...(retries === undefined ? [] : [`retries ${retries}`]),
  ].join(', ');
}

const list = (name: string, items: readonly string[] = []): Fact => [
  name,
  items.join(', ') || undefined,
  'none',
];
const flag = (name: string, isOn = false): Fact => [name, isOn ? 'yes' : undefined, 'no'];

const usersMax = 8;

/** A cell's devices and the privileges that it allows. */
export function offerFacts({
  presence: { devices = [], allowed, swarm },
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
  if (swarm !== undefined) {
    const text = `this host is part of a Swarm whose containers use ${swarm.memoryMb} MiB of memory. Skep can only use the remaining memory`;
    facts.push({ key: 'Swarm', text });
  }
  const { allowPrivileged, allowCapabilities = [], allowSysctls = [], allowUlimits = [] } = allowed ?? {};
  const rights = allowPrivileged
    ? ['privileged containers, which implies all other permissions']
    : [
        ...allowCapabilities.map((name) => `capability ${name}`),
        ...allowSysctls.map((name) => `sysctl ${name}`),
        ...allowUlimits.map((name) => `ulimit ${name}`),
        ...(allowed?.allowOptions ?? []).map((name) => `option ${name}`),
      ];
  return rights.length === 0 ? facts : [...facts, { key: 'allows', text: rights.join(', ') }];
}
