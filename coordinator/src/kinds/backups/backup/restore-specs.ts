/** Adapts saved specs to this cluster, whose nodes, pools and classes may be others. */
import type { CopyMode } from '@keelson/shared/copies'
import {
  localName,
  type PlacementRules,
  parseSelector,
  type ReplicaRule,
  sameData,
  type VolumeSpec,
} from '@keelson/shared/model'
import { defaultClassOf, hasUnchosenSingleReplica, type StateView } from '../../../state/index.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { copiedVolumeSpec, type VolumeSource } from '../../copies/index.ts'
import { admitVolumeSpec } from '../../storage/replica/admit.ts'
import type { RestoreContext, SavedObject } from './networks/index.ts'
import { type SavedVolume, sourceOf } from './source.ts'

const AFFINITY_KINDS = {
  Volume: 'volume',
  VirtualMachine: 'virtualMachine',
  Tenant: 'tenant',
} as const

/** Under its original name an object replaces its source. Under another it is a copy. */
export function restoreMode(name: string, saved: SavedObject<unknown>): CopyMode {
  return localName(name) === localName(saved.name) ? 'replace' : 'restore'
}

/** The spec of the volume for one disk. FAILED_PRECONDITION if it would be less protected. */
export function restoredVolumeSpec(
  context: RestoreContext,
  mode: CopyMode,
  index: number,
): VolumeSpec {
  const { backup, command, draft, notes, tenant } = context
  const { state } = draft
  const saved = sourceOf(backup).volumes[index]!
  const { replicaRules: savedRules = [], ...spec } = saved.spec
  const isClassChosen = command.storageClass !== ''
  const keptClass = state.classes.has(spec.storageClass) ? spec.storageClass : ''
  if (keptClass !== spec.storageClass && !isClassChosen) checkMissingClass(context, saved)

  const storageClass = command.storageClass || keptClass || defaultClassOf(state, tenant)
  const followsClass = isClassChosen || storageClass !== keptClass
  const protection = saved.protection ?? { encrypted: false }
  const pools = state.nodeIndex
    .candidates()
    .filter(({ pool }) => pool.spec.encryption || !protection.encrypted)

  const keepsPool =
    pools.some(({ pool }) => pool.meta.name === spec.pool) && !followsClass && !command.isTenant

  const replicaRules = savedRules.filter(
    (rule) => !followsClass && command.replicas === 0 && hasDomains(state, rule, spec.replicas),
  )

  // A count of 0 takes that of the class, or else the default storage of a new volume.
  const keepsReplicas = !followsClass && !hasUnchosenSingleReplica(saved, saved.labels)
  const source: VolumeSource = {
    spec: {
      ...spec,
      ...(replicaRules.length > 0 && { replicaRules }),
      sizeBytes: backup.status.disks[index]!.sizeBytes,
      storageClass,
      pool: command.pool || (keepsPool ? spec.pool : ''),
      replicas: command.replicas || (keepsReplicas ? spec.replicas : 0),
    },
    protection,
    isClassChosen,
  }

  const copy = copiedVolumeSpec(state, mode, source, notes)
  const subject = `volume "${localName(saved.name)}"`
  if (copy.encrypted && pools.length === 0) {
    refusePrecondition(
      `cannot restore ${subject}: it was encrypted, and the cluster has no encrypted pool`,
      'create an encrypted pool, or accept a storage class without encryption with --class',
    )
  }

  if (spec.rules || replicaRules.length < savedRules.length) {
    notes.add(`placement rules of ${subject} are not restored`)
  }

  if (spec.deletionProtection) notes.add(`deletion protection of ${subject} is not restored`)
  return admitVolumeSpec(copy)
}

/** Only a class can limit the I/O of a VM's disk. */
function checkMissingClass(
  { backup, command, notes }: RestoreContext,
  { protection, spec }: SavedVolume,
): void {
  const problem = `storage class "${spec.storageClass}" does not exist`
  if (protection?.limits && backup.spec.virtualMachine !== '' && command.disk === '') {
    refusePrecondition(
      `cannot restore the VM with its I/O limits: ${problem}`,
      'create the class, or choose another one with --class',
    )
  }

  notes.add(`${problem} and is not used`)
  if (!protection) notes.add('the backup does not record whether its class required encryption')
}

/** Whether the nodes with pools span enough failure domains for a rule. */
function hasDomains(state: StateView, rule: ReplicaRule, replicas: number): boolean {
  const domains = state.nodeIndex
    .candidates()
    .flatMap(({ pool }) => state.nodes.get(pool.spec.node)?.meta.labels[rule.failureDomain] ?? [])

  return new Set(domains).size >= (rule.mode === 'Different' ? replicas / rule.maximumPerDomain : 1)
}

/** The rules that still refer to something, and that the caller could have set. */
export function restoredRules(context: RestoreContext, saved: PlacementRules): PlacementRules {
  const { command, draft, notes, tenant } = context
  const { state } = draft
  const isAdmin = !command.isTenant
  const isKeptNode = (node: string): boolean => isAdmin && state.nodes.has(node)
  const selects = parseSelector(saved.nodeSelector)
  const hasMatch = [...state.nodes.values()].some(({ meta }) => selects(meta.labels))
  const affinities = saved.affinities.flatMap((rule) => {
    const names = rule.names.filter((name) => {
      const meta = state.table(AFFINITY_KINDS[rule.target]).get(name)?.meta
      return meta && (isAdmin || (rule.target === 'Tenant' ? name : meta.tenant) === tenant)
    })

    const labelSelector = isAdmin ? rule.labelSelector : ''
    return names.length > 0 || labelSelector !== '' ? { ...rule, names, labelSelector } : []
  })

  const rules: PlacementRules = {
    ...saved,
    nodeSelector: hasMatch ? saved.nodeSelector : '',
    nodes: saved.nodes.filter(isKeptNode),
    excludedNodes: saved.excludedNodes.filter(isKeptNode),
    tolerations: isAdmin ? saved.tolerations : [],
    affinities,
  }

  const fields = Object.keys(rules) as (keyof PlacementRules)[]
  const changed = fields.filter((field) => !sameData(rules[field], saved[field]))
  if (changed.length > 0) notes.add(`placement rules that cannot be kept: ${changed.join(', ')}`)
  return rules
}
