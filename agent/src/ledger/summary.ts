/** What a coordinator that was restored from a backup needs from the stored desired state. */
import type { DesiredItem, DesiredState } from '@keelson/shared/model'

interface Fields {
  readonly name?: string
  readonly node?: string
  readonly key?: number
  readonly starts?: number
  readonly disks?: readonly { readonly volume: string }[]
}

/** The node's VMs with their ports, networks and diskless replicas; no secrets or user data. */
export function summarizeStored(stored: DesiredState): DesiredState {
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
  const { disks = [], key, name, node, starts = 0 }: Fields = spec
  if (kind === 'machine') return { name, starts, volumes: disks.map(({ volume }) => volume) }
  if (kind === 'network' || kind === 'router') return { key }
  return kind === 'port' && node === ownNode ? spec : undefined
}
