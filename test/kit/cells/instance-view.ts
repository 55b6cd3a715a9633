/** Builds a cell's view of instance web/0 on cell a, for testing the cell's actions and reports. */
import type { Container } from '../../../src/agent/core/container.ts';
import type { InstanceView } from '../../../src/agent/core/instance-step.ts';

export function instanceContainer(state: Container['state'], change: Partial<Container> = {}): Container {
  return {
    id: 'c1',
    identity: { clusterId: 'k', cellId: 'a', kind: 'lrp', guid: 'web', index: 0, instanceGuid: 'i1' },
    state,
    exitCode: undefined,
    oomKilled: false,
    startedAt: 0,
    finishedAt: undefined,
    pid: 1,
    ipAddress: '172.17.0.2',
    ports: [],
    ...change,
  };
}

/** By default, nothing is assigned and the container lookup has already run. */
export function instanceView(change: Partial<InstanceView>): InstanceView {
  return {
    instanceGuid: 'i1',
    guid: 'web',
    index: 0,
    assigned: undefined,
    desired: change.assigned?.desired,
    container: undefined,
    looked: true,
    hadContainer: change.container !== undefined,
    health: undefined,
    crash: undefined,
    localRestart: undefined,
    refused: undefined,
    foreign: false,
    ended: false,
    reported: undefined,
    ...change,
  };
}
