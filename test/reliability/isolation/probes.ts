/** The commands that scenario 93 runs on h1. docs/reference/containers.md has the table of results. */
import { hostScript, user } from './hosts.ts';

export interface Probe {
  readonly what: string;
  /** The host to run on. Default: h1. */
  readonly host?: string;
  readonly script: string;
  /** Must match the script's stdout or stderr. */
  readonly shows: RegExp;
}

const image = 'skep-test/busybox:1';
const download = '--download http://10.77.0.3:8000/app.tar:/app';
const on = (host: string): string => `--constraint node.hostname==${host}`;
const soon = '--timeout 60s';
/** For workloads that cannot be scheduled. */
const briefly = '--timeout 8s';

export const preparation = `printf hunter2hunter2 | skep secret set key; printf conf | skep file set conf
skep run peer ${image} --expose 80 ${on('h1')} -- sh -c 'echo peer >/tmp/index.html; exec httpd -f -p 80 -h /tmp'`;

/** Removes the workloads that can never start, which the status would keep reporting. */
export const cleanup = `for task in both waits limits volumes owners; do skep task cancel $task --yes; done
skep rm in lrp --yes`;

const readsSecrets = 'stat -c %u:%g:%a /run/secrets/key; wc -c </run/secrets/key; cat /run/files/conf';

function common(name: string, flags: string): Probe[] {
  const serves = `sh -c 'echo started ${name}; echo ${name} >/tmp/index.html; exec httpd -f -p 80 -h /tmp'`;
  const isHidden = name === 'gvisor';
  const mounts = `-v ${name}:/data --secret key,uid=70,gid=71 --file conf,mode=0400`;
  const task = `skep task run ${name}-$$ ${image} ${flags} ${soon}`;
  const probes: readonly (readonly [string, string, RegExp])[] = [
    [
      'starts, with a check of its port',
      `skep run ${name} ${image} ${flags} ${mounts} --expose 80 --check http:80/ --stop-grace 1s ${soon} -- ${serves}`,
      /1 of 1 ready/,
    ],
    [
      'names, in both directions',
      `skep exec ${name} -- wget -qO- peer; skep exec peer -- wget -qO- ${name}`,
      new RegExp(`^peer\n${name}$`, 'm'),
    ],
    ['secrets and files', `skep exec ${name} -- sh -c '${readsSecrets}'`, /^70:71:440\n14\nconf/m],
    ['exit status of exec', `skep exec ${name} -- sh -c 'exit 7'; echo status $?`, /status 7/],
    [
      isHidden ? 'an interrupted exec says that it continues' : 'an interrupted exec ends',
      `timeout -s INT -k 5 8 skep exec ${name} -- sleep 987; sleep 6; skep exec ${name} -- sh -c 'echo left $(ps | grep -c "[s]leep 987")'`,
      isHidden ? /so it keeps running.*left 1/s : /left 0/,
    ],
    [
      'a volume keeps its owners',
      `skep exec ${name} -- sh -c 'echo kept >/data/f; chown 70:71 /data/f' && skep restart ${name} --yes --ready-within 60s &&
skep exec ${name} -- stat -c %u:%g /data /data/f`,
      /^0:0\n70:71$/m,
    ],
    ['stored logs', `echo lines $(skep logs ${name} --history | grep -c 'started ${name}')`, /lines 2/],
    ['a download', `${task} ${download} -- stat -c '%n %u' /app/note`, /\/app\/note 0/],
    ['the memory limit', `${task} -m 64 -- sh -c 'a=x; while :; do a=$a$a; done'`, /out of memory|SIGKILL/],
    [
      'a sidecar',
      `skep run ${name}-pair ${image} ${flags} --sidecar side=${image} --stop-grace 1s ${soon} -- ${serves} &&
skep exec ${name}-pair:side -- wget -qO- 127.0.0.1`,
      new RegExp(`^${name}$`, 'm'),
    ],
  ];
  return probes.map(([what, script, shows]) => ({ what: `${name}: ${what}`, script, shows }));
}

const gvisor: readonly Probe[] = [
  { what: 'gvisor: it is the kernel', script: 'skep exec gvisor -- dmesg', shows: /Starting gVisor/ },
  {
    what: 'gvisor: with its own network it runs, or says what to set',
    script: `skep task run plain ${image} --runtime runsc-plain ${soon} -- echo it runs`,
    shows: /it runs|"runtimeArgs"/,
  },
];

const onRemapped = { image, deploy: { placement: { constraints: ['node.hostname==h2'] } } };
const below = JSON.stringify({
  services: {
    below: {
      ...onRemapped,
      command: 'sleep 999',
      volumes: [{ type: 'volume', source: 'data', target: '/data', volume: { subpath: 'a/b' } }],
    },
  },
  volumes: { data: {} },
});

const filled = JSON.stringify({
  services: { app: { ...onRemapped, command: 'sleep 999', user: '70:71', volumes: ['./data:/data'] } },
});
const late = JSON.stringify({
  services: {
    app: {
      ...onRemapped,
      command: 'sleep 999',
      'x-skep': {
        setup: { kind: 'timeout', timeoutMs: 3_000, action: { kind: 'run', path: 'sleep', args: ['99'] } },
      },
    },
  },
});

/** Only a relay reaches this server, because it listens on the container's own 127.0.0.1. */
const relayed = (name: string, flags: string, port: number): Omit<Probe, 'what'> => ({
  script: `skep task run ${name} ${flags} -d -- sh -c 'echo by relay >/tmp/index.html; exec httpd -f -p 127.0.0.1:80 -h /tmp'
for try in $(seq 10); do
  skep forward task:${name} ${port}:80 & sleep 4
  page=$(curl -s -m 20 127.0.0.1:${port}); kill $!; wait
  [ -z "$page" ] || break
done; skep task cancel ${name} --yes; echo "page: $page"`,
  shows: /^page: by relay$/m,
});

const remapped: readonly Probe[] = [
  { what: 'remap: a forward through a relay', ...relayed('inner', `${image} ${on('h2')}`, 8002) },
  {
    what: 'remap: a standby copy with other ids is refused',
    script: 'skep volume standby remap --host h1',
    shows: /ownership would be wrong.*300000:300000 on h2, but to 0:0 on h1/s,
  },
  {
    what: 'remap: root is no real root',
    script: 'skep exec remap -- cat /proc/self/uid_map',
    shows: /0 +300000 +65536/,
  },
  {
    what: 'remap: a new directory in a volume can be written',
    script: `mkdir shop; cd shop; echo '${below}' >compose.yml; skep up --yes
skep exec shop_below -- sh -c 'touch /data/f && stat -c %u:%g /data'`,
    shows: /^0:0$/m,
  },
  {
    what: 'remap: a directory of a Compose file can be written at the first start',
    script: `mkdir -p blog/data; cd blog; echo old >data/f; chown -R 70:71 data; echo '${filled}' >compose.yml; skep up --yes &&
skep exec blog_app -- sh -c 'echo new >>/data/f && stat -c %u:%g /data /data/f'`,
    shows: /^70:71\n70:71$/m,
  },
  {
    what: 'remap: a copy has the owners of the container',
    script: `skep cp -q -a remap:/data copied; stat -c %u:%g copied copied/f
skep cp -q remap:/data/f - | skep cp -q - remap:/tmp; skep exec remap -- stat -c %u:%g /tmp/f`,
    shows: /^0:0\n70:71\n70:71$/m,
  },
  {
    what: 'remap: gVisor is refused',
    script: `skep task run both ${image} --runtime runsc ${on('h2')} ${briefly} -- true`,
    shows: /uses userns-remap, so gVisor cannot/,
  },
  {
    what: 'remap: a timeout names its step',
    script: `mkdir late; cd late; echo '${late}' >compose.yml; skep up --yes --timeout 30s; skep why late_app; skep down --yes >/dev/null 2>&1`,
    shows: /exceeded 3s timeout: set-up step \(run sleep\)/,
  },
  {
    what: 'remap: a move to other ids is refused',
    script: 'skep volume move remap h1 --yes',
    shows: /ownership would be wrong.*300000:300000 on h2, but to 0:0 on h1/s,
  },
  {
    what: 'remap: an import elsewhere warns',
    script: 'skep volume export remap >remap.tar; skep volume import out remap.tar --host h1 --yes',
    shows: /Warning: it is owned by 300000:300000/,
  },
  {
    what: 'remap: data with other owners is refused',
    script: `mkdir -p plain; touch plain/f; tar -C plain --owner=500000 --group=500000 -cf plain.tar .; skep volume import in plain.tar --host h2 --yes
skep run in ${image} -v in:/data ${briefly} -- sleep 999; skep why in`,
    shows: /Warning: it is owned by 500000:500000.*appears as nobody/s,
  },
];

const free = `${image} ${on('h3')} -m 0 --pids 0`;

const rootless: readonly Probe[] = [
  { what: 'skep cells says so', script: 'skep cells', shows: /h3.*rootless: tasks only/ },
  { what: 'skep doctor says so', script: 'skep doctor', shows: /rootless.*the agent is not running as root/ },
  {
    what: 'skep doctor of its user needs no settings',
    host: 'h3',
    script: `${hostScript} as ${user} skep doctor | grep -E '^ *(bad|warn)|agent|etcd|rootless' | cut -c1-110`,
    shows: /^(?!.*(etcd|127\.0\.0\.1)).*ok +agent +h3 is not a server.*the agent is not running as root/s,
  },
  {
    what: 'a task with a secret and a file',
    script: `skep task run hpc ${free} --secret key,mode=0400 --file conf ${soon} -- sh -c '${readsSecrets}'`,
    shows: /0:0:400\n.*14\n.*conf/,
  },
  { what: 'stored logs', script: 'skep logs hpc --history', shows: /0:0:400/ },
  {
    what: 'exit status',
    script: `skep task run fails ${free} ${soon} -- sh -c 'exit 7'`,
    shows: /failed: exit 7/,
  },
  { what: 'input', script: `echo typed | skep task run reads ${free} -i ${soon} -- cat`, shows: /^typed$/m },
  {
    what: 'a download',
    script: `skep task run fetches ${free} ${download} ${soon} -- cat /app/note`,
    shows: /droplet/,
  },
  { what: 'a forward through a relay', ...relayed('serves', free, 8003) },
  {
    what: 'a task without a place says how to learn why',
    script: `skep task run waits ${image} ${on('h3')} ${briefly} -- true`,
    shows: /skep why waits/,
  },
  ...[
    ['limits', `task run limits ${image} ${on('h3')}`, 'memory limits, process limits'],
    ['volumes', `task run volumes ${free} -v hpc:/data`, 'volumes'],
    ['owners', `task run owners ${free} --secret key,uid=70`, 'ownership of secrets'],
    ['lrp', `run lrp ${free}`, 'services'],
  ].map(([name, words, lacked]) => ({
    what: `no work with ${lacked}`,
    script: `skep ${words} -d -- true; sleep 3; skep why ${name}`,
    shows: new RegExp(`root privileges, required for ${lacked}`),
  })),
  {
    what: 'no volume moves there',
    script: `skep task run writes ${image} ${on('h1')} -v moving:/data -- true; skep volume move moving h3 --yes`,
    shows: /agent is not running as root/,
  },
].map((probe) => ({ ...probe, what: `rootless: ${probe.what}` }));

/** The probes of one list depend on each other. */
export const probeLists: readonly (readonly Probe[])[] = [
  common('crun', `--runtime crun ${on('h1')}`),
  [...common('gvisor', `--runtime runsc ${on('h1')}`), ...gvisor],
  [...common('remap', on('h2')), ...remapped],
  rootless,
];
