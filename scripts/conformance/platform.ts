/** Placement, images, networks: reference/diego.md 2.18 to 2.20. */
import type { Section } from './behaviour.ts';

const rootfs = 'there are images, no root file systems that some cells have and others do not';

export const placement: Section = {
  title: '2.18 Placement, tags, distribution',
  behaviours: {
    297: { does: 'A cell tells its required and optional placement tags' },
    298: { does: 'Work with a cell’s required tags runs there' },
    299: { does: 'Work with a tag that no cell has says so' },
    300: { does: 'The matrix of required and optional tags' },
    301: {
      does: 'At least one cell, with memory, disk and containers, and rootfs providers',
      differs: rootfs,
    },
    302: {
      does: 'A volume driver that no cell has: "found no compatible cell with required volume drivers"',
    },
    303: { does: 'With no cell everything is refused' },
    304: {
      does: 'No more start at once than the limit; negative is none',
      differs: 'the setting `maxStarting` refuses a negative number; 0 is none',
    },
    305: { does: 'The zone that has the rootfs gets the work', differs: rootfs },
    306: { does: 'A second instance goes to another zone, a new LRP to the emptier cell' },
    307: {
      does: 'Work that a cell rejects is tried again by convergence',
      differs: 'a cell rejects tasks only, before they start; an instance that cannot start is a crash',
    },
    308: { does: 'Without room nothing is tried; the message lists what all cells are short of' },
    309: { does: 'When memory is scarce: index 0 first, then tasks, then further indexes' },
    310: { does: 'A mixed batch is balanced; what cannot be placed fails alone' },
    311: { does: 'What had no place is placed when room appears' },
  },
};

export const images: Section = {
  title: '2.19 Images, registries, privileged, users, volumes',
  behaviours: {
    312: { does: 'An LRP of a Docker image runs and serves; of an OCI index too' },
    313: { does: 'Images of private registries run with credentials' },
    314: { does: 'A further preloaded rootfs of the cell can be used', differs: rootfs },
    315: { does: 'A preloaded rootfs with a further layer runs', differs: rootfs },
    316: {
      does: 'A privileged container as root is real root; as another user it is not',
      differs: 'Docker’s privileges, and only on cells whose operator allows them',
    },
    317: {
      does: 'An unprivileged container as root is no real root',
      differs: 'few capabilities and no new privileges; a user namespace only with Docker’s userns-remap',
    },
    318: {
      does: 'Privileged work succeeds only in privileged containers',
      differs:
        'privileged is Docker’s own, and needs a cell whose operator allows it. Its test runs only on a machine with all capabilities',
    },
    319: {
      does: 'FUSE can be mounted in a privileged LRP',
      differs: 'privileged is Docker’s own (number 318)',
    },
    320: { does: 'A file on a volume persists and is seen outside' },
    321: { does: 'A shared volume stays for the others when one leaves' },
    322: {
      does: 'The volume manager mounts, unmounts and purges',
      differs: 'the container engine mounts, and only an operator deletes a volume',
    },
    323: {
      does: 'Volumes are purged at the agent’s start; what has none starts without',
      differs: 'volumes outlive the agent, as containers do',
    },
    324: {
      does: 'A mount that fails fails the container, with what may be said of the reason',
      differs: 'an instance waits for its mount and says why; a task goes back to the servers',
    },
  },
};

export const networking: Section = {
  title: '2.20 Networking, routing, egress',
  behaviours: {
    325: { does: 'A port without a route does not answer; adding one makes it, undisturbed' },
    326: { does: 'Routes to several ports and hosts come and go, the first fine all along' },
    327: { does: 'Sticky sessions' },
    328: {
      does: 'Every change of instances or routes is in the router within 1 s',
      differs:
        'no time is promised: a command ends only when the edge hosts serve its change, or says which do not',
    },
    329: {
      does: 'An LRP reaches outside only what its egress rules allow',
      differs:
        'rules hold as in Diego, but without any it reaches everything, as Docker images expect; `--egress none` is Diego’s default',
    },
    330: {
      does: 'A task likewise',
      differs: 'the same (number 329)',
    },
    331: {
      does: 'Each form of a destination yields its rules; an invalid one fails',
      differs:
        'addresses, CIDR ranges and lists of them; write FIRST-LAST as CIDR ranges. An invalid one is refused at once',
    },
    332: {
      does: 'Network properties reach the container',
      differs:
        'they are input for the network plugin of Garden. Skep is its own: a workload names its networks and whom it may reach',
    },
  },
};
