/** Docker-style container options and device requests. All are optional. */
import { z } from 'zod';
import { containerNetworkShape, hostNamePattern } from './container-network.ts';
import { defaultCapabilities } from './container-rights.ts';
import { gpu } from './devices.ts';
import { withoutTemplates } from './templates.ts';

const words = (text: string): readonly string[] => text.split(/\s+/);

export const capabilityNames = [
  ...defaultCapabilities,
  ...words(`ALL AUDIT_CONTROL AUDIT_READ AUDIT_WRITE BLOCK_SUSPEND BPF CHECKPOINT_RESTORE DAC_READ_SEARCH IPC_LOCK
    IPC_OWNER LEASE LINUX_IMMUTABLE MAC_ADMIN MAC_OVERRIDE MKNOD NET_ADMIN NET_BROADCAST NET_RAW PERFMON SYSLOG SYS_ADMIN
    SYS_BOOT SYS_MODULE SYS_NICE SYS_PACCT SYS_PTRACE SYS_RAWIO SYS_RESOURCE SYS_TIME SYS_TTY_CONFIG WAKE_ALARM`),
];
const signals =
  words(`ABRT ALRM BUS CHLD CONT FPE HUP ILL INT IO KILL PIPE PROF PWR QUIT SEGV STKFLT STOP SYS TERM TRAP
  TSTP TTIN TTOU URG USR1 USR2 VTALRM WINCH XCPU XFSZ RTMIN(\\+([1-9]|1[0-5]))? RTMAX(-([1-9]|1[0-4]))?`);
const signal = new RegExp(`^(SIG(${signals.join('|')})|[1-9]|[1-5]\\d|6[0-4])$`);
const ulimits = words(
  'core cpu data fsize locks memlock msgqueue nice nofile nproc rss rtprio rttime sigpending stack',
);

/** Namespaced sysctls. Engines reject all others, because they would affect the host. */
const ownSysctl =
  /^(kernel\.(msgmax|msgmnb|msgmni|sem|shmall|shmmax|shmmni|shm_rmid_forced)|(net|fs\.mqueue)(\.[\w-]+)+)$/;
const tmpfsOption =
  /^(r[ow]|(no)?(exec|suid|dev|atime|diratime|relatime)|size=\d+[kmgKMG%]?|nr_(inodes|blocks)=\d+[kmgKMG]?|mode=0?[0-7]{3,4}|[ug]id=\d{1,9})$/;
const securityOption =
  /^(no-new-privileges=false|seccomp=unconfined|apparmor=[\w./-]+|label=(disable|(user|role|type|level):[\w:,.-]+))$/;
const folder = /^(?!\/(proc|sys|dev)$|\/proc\/)(\/(?!\.\.?(\/|$))[^/:\p{Cc}]+)+$/u;

const text = (isRight: (value: string) => boolean, expected: string) =>
  z.string().max(1_024, { abort: true }).refine(isRight, `must be ${expected}`);

const areDistinct = (names: readonly string[]): boolean => new Set(names).size === names.length;

export const capabilitySchema = text(
  (name) => capabilityNames.includes(name),
  'a capability such as NET_ADMIN, or ALL',
);

export const deviceNameSchema = text(
  (name) => /^[a-z][a-z\d-]{0,62}$/.test(name),
  'a device name from the cell.devices setting, such as zigbee (lowercase letters, digits and "-")',
).refine(
  (name) => name !== gpu,
  '"gpu" is reserved for automatically detected GPUs. Request one with --gpu 1',
);

const limit = z.number().int().min(-1, 'must be -1 (unlimited) or more');
const ulimitSchema = z
  .strictObject({
    /** Name of a limit, such as `nofile`. `memlock`, `nice` and `rtprio` need the setting `cell.allowUlimits`. */
    name: text((name) => ulimits.includes(name), `one of ${ulimits.join(', ')}`),
    /** Soft limit, or -1 for unlimited. */
    soft: limit,
    /** Hard limit, or -1 for unlimited. */
    hard: limit,
  })
  .refine(
    ({ soft, hard }) => hard === -1 || (soft !== -1 && soft <= hard),
    'the soft limit must not exceed the hard limit',
  )
  .refine(
    ({ name, hard }) => name !== 'nofile' || hard !== -1,
    'nofile cannot be unlimited: use a number, such as 1048576',
  );

const sysctlSchema = z.strictObject({
  /** Name of a kernel parameter, such as `net.core.somaxconn`. Most need the setting `cell.allowSysctls`. */
  name: text(
    (name) => ownSysctl.test(name),
    'a namespaced sysctl (net.*, fs.mqueue.*, kernel.msg*, kernel.sem, kernel.shm*). Set other sysctls on the host',
  ),
  /** The parameter's value. */
  value: text((value) => /^[ -~]+$/.test(value), 'a value such as 1024'),
});

const tmpfsSchema = z.strictObject({
  /** Mount point for the tmpfs. Its files count towards the memory limit. */
  path: text((path) => folder.test(path), 'a directory, such as /tmp'),
  /** Mount options, such as `size=64m,exec`. */
  options: text(
    (options) => options.split(',').every((option) => tmpfsOption.test(option)),
    'a list of options such as size=64m,mode=1777,uid=1000,exec',
  ).optional(),
});

const dockerDefaultsSchema = z.strictObject({
  /** Keeps standard input open for `skep attach`. */
  stdinOpen: z.boolean().optional(),
  /** Prevents privilege escalation, for example through `sudo`. */
  noNewPrivileges: z.boolean().optional(),
  /** Swap allowance in MiB, or -1 for unlimited. Defaults to the memory limit. */
  swapMb: z
    .number()
    .int()
    .min(-1)
    .max(2 ** 31)
    .optional(),
  /** Image environment variables to unset. */
  unsetEnv: z
    .array(text((name) => /^[^=\0\s]+$/.test(name), 'the name of an environment variable'))
    .max(1_024)
    .optional(),
});

export const containerOptionsShape = {
  /**
   * Uses Docker's defaults for privileges, standard input and swap, as Compose services do, and preserves custom
   * values for variables such as `INSTANCE_INDEX`. Omit for Skep's stricter defaults.
   */
  dockerDefaults: dockerDefaultsSchema.optional(),
  /** Capabilities to add, such as `NET_ADMIN`, or `ALL`. They need the setting `cell.allowCapabilities`. */
  capAdd: z.array(capabilitySchema).max(64).optional(),
  /** Capabilities to drop, or `ALL`. */
  capDrop: z.array(capabilitySchema).max(64).optional(),
  /** Makes the root file system read-only. */
  readOnly: z.boolean().optional(),
  /** Runs an init process that forwards signals and reaps child processes. */
  init: z.boolean().optional(),
  /** Allocates a TTY for the main process. */
  tty: z.boolean().optional(),
  /** Stop signal, such as `SIGQUIT`. Defaults to the image's, or SIGTERM. */
  stopSignal: text((name) => signal.test(name), 'a signal such as SIGQUIT').optional(),
  /** Process resource limits. */
  ulimits: z
    .array(ulimitSchema)
    .max(16)
    .refine((all) => areDistinct(all.map(({ name }) => name)), 'must not contain duplicate limits')
    .optional(),
  /** Kernel parameters of the container. */
  sysctls: z
    .array(sysctlSchema)
    .max(64)
    .refine((all) => areDistinct(all.map(({ name }) => name)), 'must not contain duplicate parameters')
    .optional(),
  /** Size of `/dev/shm` in MiB. Default: 64. */
  shmMb: z
    .number()
    .int()
    .min(1)
    .max(2 ** 31)
    .optional(),
  /** Container hostname, which can contain templates. It is not registered in DNS. */
  hostname: text(
    (name) => withoutTemplates(name).length <= 64 && hostNamePattern.test(withoutTemplates(name)),
    'a host name of at most 64 characters, such as mail.example.org',
  ).optional(),
  /** tmpfs mounts. */
  tmpfs: z
    .array(tmpfsSchema)
    .max(64)
    .refine((all) => areDistinct(all.map(({ path }) => path)), 'must not contain duplicate directories')
    .optional(),
  /** Expands templates such as `{{.Task.Slot}}` in `env` values. */
  templates: z.boolean().optional(),
  /** Soft memory limit in MiB. Used for scheduling if there is no hard limit. */
  memoryReservationMb: z
    .number()
    .int()
    .min(6)
    .max(2 ** 31)
    .optional(),
  /** Supplementary groups, by name or ID. */
  groupAdd: z
    .array(text((name) => /^\w[\w.-]{0,31}$/.test(name), 'a group name or ID'))
    .max(64)
    .optional(),
  /** Security options, such as `seccomp=unconfined`. Requires `cell.allowOptions`. */
  securityOpt: z
    .array(
      text(
        (option) => securityOption.test(option),
        'no-new-privileges=false, seccomp=unconfined, apparmor=PROFILE or label=VALUE',
      ),
    )
    .max(8)
    .optional(),
  /** `host` shares the host's PID namespace. Requires `cell.allowOptions`. */
  pidMode: z.literal('host').optional(),
  /** Container engine logging. Default: three files of 10 MB. */
  logging: z
    .strictObject({
      /** Log driver. Drivers other than `json-file` and `local` require `cell.allowOptions`. */
      driver: text(
        (name) => /^\w[\w./:-]*$/.test(name) && name !== 'none',
        'a logging driver that stores container output, such as journald',
      ),
      /** Driver options, such as `max-size`. */
      options: z.record(z.string().regex(/^[\w.-]{1,64}$/), z.string().max(4_096)).optional(),
    })
    .optional(),
  ...containerNetworkShape,
};
export type ContainerOptions = Readonly<z.infer<z.ZodObject<typeof containerOptionsShape>>>;

export const devicesShape = {
  /** Number of dedicated GPUs per container. */
  gpus: z.number().int().min(1).max(64).optional(),
  /** Names from the setting `cell.devices`. Each container gets one device for each entry. */
  devices: z.array(deviceNameSchema).max(64).optional(),
};

/** Picks the container options of an LRP or task, excluding devices. */
export const optionsOf = (work: ContainerOptions): ContainerOptions =>
  Object.fromEntries(Object.entries(work).filter(([name]) => Object.hasOwn(containerOptionsShape, name)));
