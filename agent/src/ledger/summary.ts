/** Summarizes the node's stored desired state, for a coordinator whose state may be older. */

import type { DesiredItem, DesiredReplica, DesiredState } from '@keelson/shared/model'
import { type ItemPart, specField } from '@keelson/shared/node-items'

/** The node's storage, VMs, networks and routers, without secrets or user data. */
export function summarizeStoredState(stored: DesiredState | undefined, node: string): DesiredState {
  const { clusterId = '', generation = 0, items = [], pools = [], replicas = [] } = stored ?? {}
  return {
    clusterId,
    node,
    generation,
    pools,
    snapshots: stored?.snapshots ?? [],
    replicas: replicas.map(withoutSecret),
    items: items.flatMap((item) => {
      const spec = summarizeItem(item)
      return spec ? { ...item, spec } : []
    }),
  }
}

function withoutSecret({ replication, ...replica }: DesiredReplica): DesiredReplica {
  return replication ? { ...replica, replication: { ...replication, secret: '' } } : replica
}

function summarizeItem({ kind, spec }: DesiredItem): object | undefined {
  if (kind === 'machine') return summarizeVm(spec)
  if (kind === 'router') return summarizeRouter(spec)
  return kind === 'network' ? { name: specField(kind, spec, 'name') } : undefined
}

function summarizeVm(spec: object): ItemPart<'machine', 'summary'> {
  return {
    name: specField('machine', spec, 'name'),
    starts: specField('machine', spec, 'starts') ?? 0,
    volumes: specField('machine', spec, 'disks')?.map(({ volume }) => volume) ?? [],
    macAddresses: specField('machine', spec, 'interfaces')?.map((one) => one.macAddress) ?? [],
  }
}

function summarizeRouter(spec: object): ItemPart<'router', 'summary'> {
  const floating = specField('router', spec, 'exit')?.floating ?? []
  return {
    name: specField('router', spec, 'name'),
    addresses: floating.map(({ outside }) => outside),
  }
}
