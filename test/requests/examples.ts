/** Small valid requests, and a routed network to try others on. */
import type { Records, TestCluster } from './cluster.ts'

/** The fields that make a network external. */
export const EXTERNAL = { kind: 'NETWORK_KIND_FLAT', physicalNetwork: 'public' } as const

/** A network with the subnet `<prefix>.0/24` and the gateway `<prefix>.1`. */
export function network(name: string, prefix: string, spec: object = {}): object {
  return { name, spec: { subnets: [{ cidr: `${prefix}.0/24`, gateway: `${prefix}.1` }], ...spec } }
}

/** A small VM with the label `app=<name>`. */
export function vm(name: string, spec: object = {}): object {
  const compute = { vcpus: 1, memoryBytes: 2 ** 27 }
  return { name, labels: { app: name }, spec: { compute, ...spec } }
}

/** The part of a VM's spec that connects it to a network. */
export function nic(name: string, ...ipAddresses: string[]): object {
  return { interfaces: [{ name: 'eth0', network: name, ipAddresses }] }
}

/** VM "web" at 10.1.0.2 in "lan", with the floating IP 192.0.2.9 of router "edge" in "out". */
export async function createRoutedVm({ call }: TestCluster): Promise<void> {
  await call('CreateNetwork', network('out', '192.0.2', EXTERNAL))
  await call('CreateNetwork', network('lan', '10.1.0'))
  await call('CreateVirtualMachine', vm('web', nic('lan')))

  const floatingAddresses = [{ virtualMachine: 'web', address: '192.0.2.9' }]
  const spec = { networks: ['lan'], exit: { network: 'out', floatingAddresses } }
  await call('CreateRouter', { name: 'edge', spec })
}

/** Overwrites fields of a stored spec, as an earlier release or a bug might have. */
export function patchSpec(records: Records, key: string, fields: object): Records {
  const stored = JSON.parse(records.get(key)!)
  Object.assign(stored.r.spec, fields)
  return records.set(key, JSON.stringify(stored))
}

/** The request for a class whose volumes can be used on nodes without a replica. */
export const REMOTE_CLASS = {
  name: 'remote',
  spec: { replicas: 2, access: 'VOLUME_ACCESS_REMOTE' },
}
