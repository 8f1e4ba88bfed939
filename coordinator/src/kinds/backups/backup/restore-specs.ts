/** Adapts saved specs to this cluster, whose nodes, pools and classes may be others. */
import {
  checkLabels,
  type PlacementRules,
  parseSelector,
  sameData,
  type VolumeSpec,
} from '@keelson/shared/model'
import { defaultClassOf } from '../../../state/index.ts'
import type { Labels } from '../../common/command.ts'
import { admitVolumeSpec } from '../../storage/replica/admit.ts'
import type { RestoreContext, SavedObject } from './networks/index.ts'
import { sourceOf } from './source.ts'

const AFFINITY_KINDS = {
  Volume: 'volume',
  VirtualMachine: 'virtualMachine',
  Tenant: 'tenant',
} as const

/** The requested labels, or those of the source without the ones that tie it to a claim. */
export function restoredLabels(
  { command }: RestoreContext,
  { labels }: SavedObject<unknown>,
): Labels {
  if (Object.keys(command.labels).length > 0) return command.labels
  const own = Object.entries(labels).filter(([key]) => !key.startsWith('csi.keelson.io/'))
  return checkLabels(Object.fromEntries(own))
}

/** The spec of the volume for one disk. It is placed again, without the source's own rules. */
export function restoredVolumeSpec(context: RestoreContext, index: number): VolumeSpec {
  const { backup, command, draft, notes, tenant } = context
  const { state } = draft
  const { spec } = sourceOf(backup).volumes[index]!
  const keptClass = state.classes.has(spec.storageClass) ? spec.storageClass : ''
  if (keptClass !== spec.storageClass && command.storageClass === '')
    notes.add(`storage class "${spec.storageClass}" does not exist and is not used`)
  const storageClass = command.storageClass || keptClass || defaultClassOf(state, tenant)
  const followsClass = command.storageClass !== '' || storageClass !== keptClass
  const hasPool = state.nodeIndex.candidates().some(({ pool }) => pool.meta.name === spec.pool)
  const keepsPool = hasPool && !followsClass && !command.isTenant
  return admitVolumeSpec({
    sizeBytes: backup.status.disks[index]!.sizeBytes,
    storageClass,
    pool: command.pool || (keepsPool ? spec.pool : ''),
    replicas: command.replicas || (followsClass ? 0 : spec.replicas),
    nodes: [],
    sourceSnapshot: '',
  })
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
