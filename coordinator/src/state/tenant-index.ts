/**
 * Indexes each tenant's usage and quota allocations. It is updated with the tables, so a quota
 * check reads only the tenant's ancestors. A tenant's *load* is its own usage plus its children's
 * charges. A child with a quota is charged all of it, used or not; one without shares its parent's.
 */

import {
  type FloatingIp,
  type Image,
  isHidden,
  type LoadBalancer,
  type Network,
  parentTenant,
  type Router,
  type Snapshot,
  type Tenant,
  type Volume,
} from '@keelson/shared/model'
import { type Amounts, addAmounts, amountsOf, classKey, deviceKey } from './amounts.ts'
import { boundEngine } from './bound-engine.ts'
import { heldCompute } from './held-compute.ts'
import { createOverlayMap, type MapLike } from './overlay-map.ts'
import type { RecordTypes, Write } from './records.ts'

/** The quota that one record uses. */
export interface RecordUsage {
  readonly tenant: string
  /** Asked of the coordinator. */
  readonly direct: Amounts
  /**
   * Kubernetes counts it, too: taken out of what the tenant's namespace was granted, as far as that
   * goes.
   */
  readonly drawn: Amounts
}

/** The quota accounting of one tenant. */
export interface TenantAccount {
  readonly direct: Amounts
  readonly drawn: Amounts
  /** Set aside for its namespace in Kubernetes. */
  readonly granted: Amounts
  /** The namespace's last reported usage of the grant. */
  readonly usedThere: Amounts
  /** Absent for what has no bound of its own. */
  readonly quota: Amounts
  /** What its children are charged with. */
  readonly children: Amounts
}

/** Read access to the index. */
export interface TenantIndex {
  /** Tenants that have a record, or own something. */
  names(): Iterable<string>
  /** Nothing at all for one that is not known. */
  standing(tenant: string): TenantAccount
  /** What it uses itself and its children are charged with. */
  load(tenant: string, key: string): number
  /** Tenants whose VMs, or also volumes, share no node or pool with those of other tenants. */
  readonly isolated: ReadonlySet<string>
  /** Names of its children that have a record. */
  childrenOf(tenant: string): ReadonlySet<string>
}

/** The index with its one writer. */
export interface WritableTenantIndex extends TenantIndex {
  /** Takes `before` (the record it replaces) out and puts the write in. */
  replace(write: Write, before: unknown): void
  /** An index that begins as this one, which must not change meanwhile. */
  forTrial(): WritableTenantIndex
}

const NOTHING: Amounts = new Map()
const NO_CHILDREN: ReadonlySet<string> = new Set()
const NO_STANDING: TenantAccount = {
  direct: NOTHING,
  drawn: NOTHING,
  granted: NOTHING,
  usedThere: NOTHING,
  quota: NOTHING,
  children: NOTHING,
}

/** What a tenant uses by itself of one sort, with what its namespace may use at any moment. */
export function ownResourceUsage(
  { direct, drawn, granted }: Pick<TenantAccount, 'direct' | 'drawn' | 'granted'>,
  key: string,
): number {
  return (direct.get(key) ?? 0) + Math.max(granted.get(key) ?? 0, drawn.get(key) ?? 0)
}

/** What the namespace of a tenant was granted and does not use. */
export function unusedNamespaceGrant(
  { drawn, granted, usedThere }: TenantAccount,
  key: string,
): number {
  const used = Math.max(drawn.get(key) ?? 0, usedThere.get(key) ?? 0)
  return Math.max(0, (granted.get(key) ?? 0) - used)
}

/** What a tenant uses itself of every sort, pods and claims of its namespace included. */
export function totalOwnUsage(standing: TenantAccount): Map<string, number> {
  const used = new Map<string, number>()
  for (const part of [standing.direct, standing.drawn, standing.usedThere]) {
    for (const key of part.keys()) {
      const there = Math.max(standing.drawn.get(key) ?? 0, standing.usedThere.get(key) ?? 0)
      const amount = (standing.direct.get(key) ?? 0) + there
      if (amount > 0) used.set(key, amount)
    }
  }

  return used
}

/** The storage class that a volume is being migrated to. It uses the quota of both meanwhile. */
export function incomingClassOf({ spec, status }: Volume): string | undefined {
  const next = status.migration?.spec.storageClass
  return next && next !== spec.storageClass ? next : undefined
}

/** What a volume takes of its tenant; undefined for the operator's. */
function useOfVolume(volume: Volume): RecordUsage | undefined {
  const { meta, spec } = volume
  const { kubernetes, tenant } = meta
  if (tenant === undefined) return undefined

  const { sizeBytes, storageClass } = spec
  const bytes = new Map([['storageBytes', sizeBytes]])
  if (storageClass !== '') bytes.set(classKey(storageClass), sizeBytes)

  const count = new Map([['volumes', 1]])

  const incomingClass = incomingClassOf(volume)
  if (incomingClass) count.set(classKey(incomingClass), sizeBytes)

  if (kubernetes) return { tenant, direct: count, drawn: bytes }
  return { tenant, direct: new Map([...bytes, ...count]), drawn: NOTHING }
}

/** What a snapshot takes of its tenant. */
function useOfSnapshot({ meta, status }: Snapshot): RecordUsage | undefined {
  const { name, tenant } = meta
  if (tenant === undefined || isHidden(name)) return undefined

  const direct = new Map([
    ['snapshots', 1],
    ['snapshotBytes', status.sizeBytes],
  ])

  return { tenant, direct, drawn: NOTHING }
}

/** A VM's quota usage: compute counts while it should run, and until it has stopped. */
function useOfVm(vm: RecordTypes['virtualMachine']): RecordUsage | undefined {
  const { meta, spec, status } = vm
  const { tenant } = meta
  if (tenant === undefined) return undefined

  const outside = status.interfaces.filter((one) => one.outside)
  const addresses = outside.flatMap(({ ipAddresses }) => ipAddresses).length
  const direct = new Map([['virtualMachines', 1], ...outsideAddresses(addresses)])
  const isOff = spec.runPolicy === 'Halted' && status.node === '' && !vm.pendingStart
  if (isOff) return { tenant, direct, drawn: NOTHING }

  // Only a KubeVirt VM has a pod, which the namespace's ResourceQuota counts.
  const compute = computeUsedByVm(vm)
  if (boundEngine(vm) === 'KubeVirt') return { tenant, direct, drawn: compute }
  return { tenant, direct: new Map([...direct, ...compute]), drawn: NOTHING }
}

/** The CPUs, memory and devices that a VM takes of its tenant while it is on. */
export function computeUsedByVm(vm: RecordTypes['virtualMachine']): Amounts {
  const { devices, memoryBytes, vcpus } = heldCompute(vm)
  const room = new Map([
    ['cpuMillis', vcpus * 1000],
    ['memoryBytes', memoryBytes],
  ])

  for (const { count, pciId, resource } of devices) {
    const key = deviceKey(resource || pciId)
    room.set(key, (room.get(key) ?? 0) + count)
  }

  return room
}

/** The storage quota that an image takes. */
export function imageBytes({ status }: Image): number {
  return Math.max(status.sizeBytes, status.fileBytes ?? 0)
}

function useOfImage(image: Image): RecordUsage | undefined {
  const { tenant } = image.meta
  if (tenant === undefined) return undefined
  return { tenant, direct: new Map([['storageBytes', imageBytes(image)]]), drawn: NOTHING }
}

/** The backup quota that a backup takes. */
export function backupBytes({ chargedBytes, hasData, status }: RecordTypes['dataBackup']): number {
  if (!hasData) return 0
  return chargedBytes ?? status.disks.reduce((sum, { layerBytes }) => sum + layerBytes, 0)
}

function useOfBackup(backup: RecordTypes['dataBackup']): RecordUsage | undefined {
  const { tenant } = backup.meta
  if (tenant === undefined) return undefined
  return { tenant, direct: new Map([['backupBytes', backupBytes(backup)]]), drawn: NOTHING }
}

/** What a network takes of its tenant. */
function useOfNetwork({ meta: { tenant }, spec }: Network): RecordUsage | undefined {
  if (tenant === undefined) return undefined

  const direct = new Map([['networks', 1]])
  if (spec.ipv6From !== undefined) direct.set('routedPrefixes', 1)
  return { tenant, direct, drawn: NOTHING }
}

/** What a router takes of its tenant: its own address outside, and floating ones. */
function useOfRouter({ meta: { tenant }, status }: Router): RecordUsage | undefined {
  const own = status.exitAddress === '' ? 0 : 1
  return useOfOutside(tenant, own + status.floatingAddresses.length)
}

/** What a load balancer takes of its tenant. */
function useOfBalancer({ meta: { tenant }, spec }: LoadBalancer): RecordUsage | undefined {
  return useOfOutside(tenant, spec.network === '' ? 1 : 0)
}

function useOfOutside(tenant: string | undefined, count: number): RecordUsage | undefined {
  if (tenant === undefined || count === 0) return undefined
  return { tenant, direct: new Map(outsideAddresses(count)), drawn: NOTHING }
}

const outsideAddresses = (count: number): readonly (readonly [string, number])[] =>
  count === 0 ? [] : [['outsideAddresses', count]]

const USES = {
  volume: useOfVolume,
  snapshot: useOfSnapshot,
  virtualMachine: useOfVm,
  image: useOfImage,
  dataBackup: useOfBackup,
  network: useOfNetwork,
  router: useOfRouter,
  floatingIp: ({ meta }: FloatingIp) => useOfOutside(meta.tenant, 1),
  loadBalancer: useOfBalancer,
} as const

type Counted = keyof typeof USES

/** Kinds that use up quota. */
export const QUOTA_KINDS = Object.keys(USES) as readonly Counted[]

const isCounted = (kind: Write['kind']): kind is Counted => kind in USES

/** The quota that a record uses; undefined if it has no tenant or is not counted. */
export function quotaUsedByRecord({
  kind,
  value,
}: Pick<Write, 'kind' | 'value'>): RecordUsage | undefined {
  return value !== undefined && isCounted(kind) ? USES[kind](value as never) : undefined
}

type Own = { readonly [K in keyof TenantAccount]: Map<string, number> }

/** An empty index. */
export function createTenantIndex(): WritableTenantIndex {
  return indexOf(new Map(), new Map(), new Set())
}

function indexOf(
  standings: MapLike<string, Own>,
  children: MapLike<string, Set<string>>,
  isolated: Set<string>,
): WritableTenantIndex {
  const standingOf = (tenant: string): Own => {
    const known = standings.get(tenant)
    if (known) return known

    const fresh: Own = {
      direct: new Map(),
      drawn: new Map(),
      granted: new Map(),
      usedThere: new Map(),
      quota: new Map(),
      children: new Map(),
    }

    standings.set(tenant, fresh)
    return fresh
  }

  const loadOf = (standing: TenantAccount, key: string) =>
    ownResourceUsage(standing, key) + (standing.children.get(key) ?? 0)

  const chargeOf = (standing: TenantAccount, key: string) =>
    Math.max(standing.quota.get(key) ?? 0, loadOf(standing, key))

  /** Changes a tenant, and what its ancestors are charged with. */
  function change(tenant: string, keys: Iterable<string>, apply: (standing: Own) => void): void {
    const standing = standingOf(tenant)
    const before = [...new Set(keys)].map((key) => [key, chargeOf(standing, key)] as const)
    apply(standing)

    const parent = parentTenant(tenant)
    const grown = new Map<string, number>()
    for (const [key, charge] of before) {
      const more = chargeOf(standing, key) - charge
      if (more !== 0) grown.set(key, more)
    }

    if (parent !== '' && grown.size > 0) {
      change(parent, grown.keys(), ({ children: sum }) => addAmounts(sum, grown, 1))
    }

    if (Object.values(standing).every(({ size }) => size === 0)) standings.delete(tenant)
  }

  function take({ direct, drawn, tenant }: RecordUsage, sign: 1 | -1): void {
    change(tenant, [...direct.keys(), ...drawn.keys()], (standing) => {
      addAmounts(standing.direct, direct, sign)
      addAmounts(standing.drawn, drawn, sign)
    })
  }

  function indexTenant(name: string, tenant: Tenant | undefined, before: boolean): void {
    const siblings = children.get(parentTenant(name)) ?? new Set()
    if (tenant && !before) children.set(parentTenant(name), siblings.add(name))
    else if (!tenant) siblings.delete(name)

    const level = tenant?.spec.isolationLevel
    if (level === 'Host' || level === 'Storage') isolated.add(name)
    else isolated.delete(name)

    const { granted, used } = tenant?.status.kubernetesGrant ?? {}
    const next = {
      quota: tenant ? amountsOf(tenant.spec.quota) : NOTHING,
      granted: granted ? amountsOf(granted) : NOTHING,
      usedThere: used ? amountsOf(used) : NOTHING,
    }

    const known = standings.get(name) ?? NO_STANDING
    const keys = [next.quota, next.granted, known.quota, known.granted].flatMap((amounts) => [
      ...amounts.keys(),
    ])

    change(name, keys, (standing) => {
      for (const part of ['quota', 'granted', 'usedThere'] as const) {
        standing[part].clear()
        for (const [key, amount] of next[part]) standing[part].set(key, amount)
      }
    })
  }

  return {
    isolated,
    names: () => Array.from(standings.entries(), ([name]) => name),
    standing: (tenant) => standings.get(tenant) ?? NO_STANDING,
    load: (tenant, key) => loadOf(standings.get(tenant) ?? NO_STANDING, key),
    childrenOf: (tenant) => children.get(tenant) ?? NO_CHILDREN,
    forTrial: () =>
      indexOf(
        createOverlayMap(standings, (own) => structuredClone(own)),
        createOverlayMap(children, (names) => new Set(names)),
        new Set(isolated),
      ),
    replace(write, before) {
      if (write.kind === 'tenant') return indexTenant(write.id, write.value, before !== undefined)

      const was = quotaUsedByRecord({ kind: write.kind, value: before } as Write)
      const is = quotaUsedByRecord(write)
      if (was && is && isSame(was, is)) return
      if (was) take(was, -1)
      if (is) take(is, 1)
    },
  }
}

function isSame(a: RecordUsage, b: RecordUsage): boolean {
  return a.tenant === b.tenant && isEqual(a.direct, b.direct) && isEqual(a.drawn, b.drawn)
}

function isEqual(a: Amounts, b: Amounts): boolean {
  if (a.size !== b.size) return false

  for (const [key, amount] of a) {
    if (b.get(key) !== amount) return false
  }

  return true
}
