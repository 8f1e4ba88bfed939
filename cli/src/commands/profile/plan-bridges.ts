/** Plans the bridges that a hardware profile adds to a node. */
import { BridgeDatapath, type CreateBridgeRequest, type Node } from '@keelson/shared/api'
import type { HardwareSection, NicFacts } from '@keelson/shared/model'
import { hasRole, type ResolvedProfile } from '@keelson/shared/profiles'
import type { ProfileChange } from './change.ts'

/** A bridge to make, or why there is none. */
export interface PlannedBridge {
  readonly change: ProfileChange
  readonly request?: CreateBridgeRequest
}

/** Missing bridges, each of the ports of its role that nothing else has. */
export function planBridges(
  { spec }: ResolvedProfile,
  node: Node,
  sections: readonly HardwareSection[],
  known: ReadonlySet<string>,
): readonly PlannedBridge[] {
  const facts = sections.find(({ name }) => name === 'nics')?.facts as NicFacts | undefined
  const physical = (facts?.links ?? []).filter(({ kind }) => kind === 'PHYSICAL')
  const missing = Object.entries(spec.bridges ?? {}).filter(([name]) => !known.has(name))
  return missing.map(([name, { labels = {}, links: role }]) => {
    const what = `bridge ${name}`
    const refuse = (after: string) => ({ change: { sign: '!', what, before: '', after } as const })
    if (!node.status?.capabilities.includes('bridge')) {
      return refuse('Open vSwitch is not responding on the node')
    }

    const all = physical.filter((link) => hasRole(link, 'links', spec.links?.[role] ?? {}))
    const free = all.filter(({ master }) => master === undefined)
    if (free.length === 0) return refuse(`none of ${all.length} ports with role ${role} is free`)

    const ports = free.map((link) => link.name)
    return {
      change: { sign: '+', what, before: '', after: `with ${ports.join(', ')}` },
      request: {
        name,
        labels: { ...labels },
        dryRun: false,
        spec: {
          node: node.meta?.name ?? '',
          ports,
          bonds: [],
          accessVlans: {},
          trial: false,
          datapath: BridgeDatapath.BRIDGE_DATAPATH_SYSTEM,
        },
      },
    }
  })
}
