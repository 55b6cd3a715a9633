/** Gives a container with `dockerDefaults` Docker's default privileges, as far as its cell allows. */
import {
  type Allowed,
  dockerCapabilities,
  isAllowed,
  newPrivileges,
  rawPackets,
} from '../../model/container-rights.ts';
import { type ContainerSpec, isBound } from './container.ts';

/** @param spec must already include its `place`, if it has one */
export function withDockerRights(spec: ContainerSpec, allowed: Allowed): ContainerSpec {
  const { options = {} } = spec;
  const { dockerDefaults, capAdd = [], capDrop = [], securityOpt = [] } = options;
  if (dockerDefaults === undefined || allowed.allowDockerRights !== true) return spec;
  const given = dockerCapabilities.filter((name) => !capDrop.includes(name) && !capDrop.includes('ALL'));
  const isListed = isAllowed({ setting: 'allowCapabilities', name: rawPackets }, allowed);
  const maySendRaw = isBound(spec) || (isListed && capAdd.includes(rawPackets));
  return {
    ...spec,
    options: {
      ...options,
      capAdd: [...new Set([...capAdd, ...given])].filter((name) => name !== rawPackets || maySendRaw),
      securityOpt: dockerDefaults.noNewPrivileges ? securityOpt : [...securityOpt, newPrivileges],
    },
  };
}
