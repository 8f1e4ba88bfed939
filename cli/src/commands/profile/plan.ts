/** Plans the changes that applying a hardware profile makes to a node. Pure. */
import type { CreateBridgeRequest, CreateStoragePoolRequest, Node } from '@keelson/shared/api'
import type {
  DiskFacts,
  HardwareSection,
  NicFacts,
  NodeReserve,
  PhysicalDisk,
  ProfilePool,
} from '@keelson/shared/model'
import { hasRole, type ResolvedProfile } from '@keelson/shared/profiles'
import { poolKindValue } from '../pool/kind.ts'
import type { ProfileChange } from './change.ts'
import { planBridges } from './plan-bridges.ts'

/** All changes; `pools` and `bridges` are those to make. */
export interface Plan {
  readonly changes: readonly ProfileChange[]
  readonly labels: Readonly<Record<string, string>>
  readonly pools: readonly CreateStoragePoolRequest[]
  readonly bridges: readonly CreateBridgeRequest[]
}

/** The current state of the node. */
export interface ProfileTarget {
  readonly node: Node
  readonly sections: readonly HardwareSection[]
  /** Names of its pools. */
  readonly pools: ReadonlySet<string>
  /** Names of its bridges. */
  readonly bridges: ReadonlySet<string>
  /** What the profile it has now keeps. */
  readonly reserve: NodeReserve | undefined
}

/** The plan; empty if the node already has everything. Existing resources are left unchanged. */
export function planProfile(profile: ResolvedProfile, node: ProfileTarget): Plan {
  const { name, spec } = profile
  const { pools = {}, reserve, switchLabels = {} } = spec
  const cabled = planSwitchLabels(switchLabels, node.sections)
  const labels = { ...spec.labels, ...cabled.labels }
  const known = node.node.meta?.labels ?? {}
  const missing = Object.entries(pools).filter(([pool]) => !node.pools.has(pool))
  const planned = missing.map(([pool, wanted]) => planPool(pool, wanted, node, spec.disks ?? {}))
  const bridges = planBridges(profile, node.node, node.sections, node.bridges)
  return {
    labels,
    bridges: bridges.flatMap(({ request }) => request ?? []),
    pools: planned.flatMap(({ request }) => request ?? []),
    changes: [
      ...change('profile', node.node.spec?.profile, name),
      ...Object.entries(labels).flatMap(([key, value]) =>
        change(`label ${key}`, known[key], value),
      ),
      ...cabled.problems,
      ...change('reserve', reserveText(node.reserve), reserveText(reserve)),
      ...[...planned, ...bridges].map((one) => one.change),
    ],
  }
}

/** Labels derived from switch names, and the reasons for any that cannot be derived. */
function planSwitchLabels(
  patterns: Readonly<Record<string, string>>,
  sections: readonly HardwareSection[],
): {
  readonly labels: Readonly<Record<string, string>>
  readonly problems: readonly ProfileChange[]
} {
  const facts = sections.find((section) => section.name === 'nics')?.facts as NicFacts | undefined
  const switches = (facts?.links ?? []).flatMap(({ neighbour }) => neighbour?.systemName ?? [])
  const labels: Record<string, string> = {}
  const problems: ProfileChange[] = []
  for (const [key, pattern] of Object.entries(patterns)) {
    const named = patternOf(pattern)
    const values = new Set(switches.flatMap((name) => named.exec(name)?.[1] ?? []))
    const [value] = values
    const why = value === undefined ? `no LLDP switch name matches ${pattern}` : ''
    if (value !== undefined && values.size === 1) {
      labels[key] = value
    } else {
      const different = `switches disagree: ${[...values].join(' and ')}`
      problems.push({ sign: '!', what: `label ${key}`, before: '', after: why || different })
    }
  }

  return { labels, problems }
}

/** Finds what stands for the star; a question mark stands for any one character. */
function patternOf(pattern: string): RegExp {
  const parts = pattern.split(/([*?])/).map((part) => {
    if (part === '*') return '(.+)'
    return part === '?' ? '.' : part.replaceAll(/[\\^$.|+()[\]{}]/g, '\\$&')
  })

  return new RegExp(`^${parts.join('')}$`)
}

function change(what: string, before = '', after = ''): ProfileChange[] {
  if (before === after) return []
  return [{ sign: before === '' ? '+' : after === '' ? '-' : '~', what, before, after }]
}

function reserveText(reserve: NodeReserve | undefined): string {
  return reserve ? `${reserve.cpus} CPUs, ${reserve.memory}` : ''
}

/** A pool of the free disks of its role; the coordinator looks at each disk again. */
function planPool(
  name: string,
  { disks: role, kind, labels = {}, overcommitPercent = 0 }: ProfilePool,
  { node, sections }: ProfileTarget,
  roles: NonNullable<ResolvedProfile['spec']['disks']>,
): { readonly change: ProfileChange; readonly request?: CreateStoragePoolRequest } {
  const facts = sections.find((section) => section.name === 'disks')?.facts as DiskFacts | undefined
  const all = (facts?.disks ?? []).filter((disk) => hasRole(disk, 'disks', roles[role] ?? {}))
  const free = all.filter(({ usage }) => usage === 'FREE')
  const what = `pool ${name}`
  if (free.length === 0) {
    const after = `${kind}: none of ${all.length} disks with role ${role} is free`
    return { change: { sign: '!', what, before: '', after } }
  }

  const taken = all.filter((disk) => !free.includes(disk)).map(whyNot)
  const rest = taken.length > 0 ? `; skipped: ${taken.join(', ')}` : ''
  const after = `${kind} of ${free.map(({ kernelName }) => kernelName).join(', ')}${rest}`
  return {
    change: { sign: '+', what, before: '', after },
    request: {
      name,
      spec: {
        node: node.meta?.name ?? '',
        path: '',
        kind: poolKindValue(kind),
        wipe: false,
        // The uid stays with the disk, whatever the kernel calls it by then.
        disks: free.map(({ uid }) => uid),
        overcommitPercent,
        cordoned: false,
      },
      labels: { ...labels },
      dryRun: false,
    },
  }
}

function whyNot({ kernelName, signature, usage }: PhysicalDisk): string {
  return `${kernelName} (${signature || usage || 'not examined'})`
}
