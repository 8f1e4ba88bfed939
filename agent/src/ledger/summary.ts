/**
 * Summarizes the VMs, networks and diskless replicas in the node's stored desired state, for a
 * coordinator that was restored from a backup.
 */

import type { DesiredItem, DesiredState } from '@keelson/shared/model'
import { type ItemPart, specField } from '@keelson/shared/node-items'

/** The node's VMs with their ports, networks and diskless replicas; no secrets or user data. */
export function summarizeStoredState(stored: DesiredState): DesiredState {
  const { clusterId, generation, items = [], node, replicas } = stored
  return {
    clusterId,
    node,
    generation,
    pools: [],
    snapshots: [],
    replicas: replicas
      .filter(({ intent, role }) => intent === 'Present' && role === 'Diskless')
      .map(({ replication: _, ...replica }) => replica),
    items: items.flatMap((item) => {
      const spec = item.intent === 'Present' && summarizeItem(item, node)
      return spec ? { ...item, spec } : []
    }),
  }
}

function summarizeItem({ kind, spec }: DesiredItem, ownNode: string): object | undefined {
  if (kind === 'machine') return summarizeVm(spec)
  if (kind === 'network' || kind === 'router') return { key: specField(kind, spec, 'key') }
  return kind === 'port' && specField(kind, spec, 'node') === ownNode ? spec : undefined
}

function summarizeVm(spec: object): ItemPart<'machine', 'summary'> {
  return {
    name: specField('machine', spec, 'name'),
    starts: specField('machine', spec, 'starts') ?? 0,
    volumes: specField('machine', spec, 'disks')?.map(({ volume }) => volume) ?? [],
    macAddresses: specField('machine', spec, 'interfaces')?.map((one) => one.macAddress) ?? [],
    keepsDevices: specField('machine', spec, 'keepsDevices') ?? false,
  }
}
