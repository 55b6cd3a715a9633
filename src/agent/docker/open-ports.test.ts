import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { buildDesired } from '../../../test/kit/builders.ts';
import { freePorts } from '../../../test/kit/ports.ts';
import type { CellId } from '../../model/ids.ts';
import { lrpSpec } from '../core/container-spec.ts';
import { createOptions } from './container-spec.ts';
import { withFreeOpenPorts } from './open-ports.ts';

test.each([
  ['198.18.0.3', ['198.18.0.3', '0.0.0.0', '198.18.0.3']],
  ['127.0.0.2', ['127.0.0.2', '127.0.0.2', '127.0.0.2']],
])(
  'on %s, a dynamic port, a fixed port and a port in use on another address bind to %j',
  async (address, wanted) => {
    const [hostPort = 0] = await freePorts(1);
    const resolver = createSocket('udp4').bind(0, '127.0.0.1');
    onTestFinished(() => void resolver.close());
    await once(resolver, 'listening');
    const fixedPorts = [
      { containerPort: 443, hostPort },
      { containerPort: 53, hostPort: resolver.address().port, protocol: 'udp' as const },
    ];
    const spec = lrpSpec(
      { clusterId: 'c', cellId: 'a' as CellId, address },
      buildDesired({ guid: 'web', ports: [80], fixedPorts }),
      { index: 0, instanceGuid: 'i' },
      [{ containerPort: 80, hostPort: 20_000 }, ...fixedPorts],
    );
    const { HostConfig } = createOptions(await withFreeOpenPorts(spec), { cpus: 1, canLimitDisk: false });
    const bindings = HostConfig?.PortBindings as Record<string, { HostIp: string }[]>;
    expect(Object.values(bindings).map(([first]) => first?.HostIp)).toEqual(wanted);
  },
);
