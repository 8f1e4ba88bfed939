/** Derives the spec, owner and size of a clone or restored snapshot from its source. */
import { KeelsonError } from '@keelson/shared/errors'
import { formatSize, type Volume } from '@keelson/shared/model'
import {
  type Draft,
  dataReplicas,
  hasUnchosenSingleReplica,
  type ReplicaChoice,
  replicaChoiceOf,
  replicationProblem,
  type StateView,
} from '../../../state/index.ts'
import type { CommandOf } from '../../common/command.ts'
import type { ResourceOrigin } from '../../common/lookup.ts'
import { isUnconstrained } from '../../common/rules.ts'
import {
  copiedVolumeSpec,
  endEncryptionRequirement,
  protectionOf,
  type VolumeSource,
} from '../../copies/index.ts'
import { completeVolumeSpec } from '../replica/volume-record.ts'
import { violatesConstraints } from './copy-rules.ts'
import { withDefaultStorage, withPlaceableReplicas } from './default-storage.ts'

/**
 * Derives the spec of a clone or restored volume from its source, with the requested class and
 * replica count if those are set. The notes tell the user which protections of the source, such as
 * encryption or I/O limits, the copy does not inherit.
 */
export function copiedSpec(
  state: StateView,
  source: Volume,
  { replicas = 0, storageClass = '' }: Pick<CommandOf<'CloneVolume'>, 'replicas' | 'storageClass'>,
  snapshot: string,
  protection: VolumeSource['protection'] = protectionOf(state, source),
): { readonly spec: Volume['spec']; readonly notes: string[]; readonly choice: ReplicaChoice } {
  const namesClass = storageClass !== ''
  const requestedSpec = namesClass
    ? { ...source.spec, storageClass, replicas, pool: '' }
    : inheritedSpec(state, source, replicas)

  const isComplete = !namesClass && requestedSpec.replicas > 0
  const template: VolumeSource = {
    spec: isComplete ? requestedSpec : completeVolumeSpec(state, requestedSpec),
    protection,
    // Naming the source's own class is no deliberate choice: the CSI driver always names a class.
    isClassChosen: namesClass && storageClass !== source.spec.storageClass,
  }

  const notes = new Set<string>()
  const { rules, ...spec } = copiedVolumeSpec(state, 'clone', template, notes, snapshot)
  const hasRules = rules !== undefined && !isUnconstrained(rules)
  const choice = replicaChoiceOf(requestedSpec)
  return { spec: hasRules ? { ...spec, rules } : spec, notes: [...notes], choice }
}

/**
 * The source's spec with the requested replica count. If nobody chose the source's single replica,
 * the copy gets the default storage instead, as far as it can: it starts in the source's pool.
 */
function inheritedSpec(state: StateView, source: Volume, replicas: number): Volume['spec'] {
  const { meta, spec } = source
  if (replicas > 0 || !hasUnchosenSingleReplica(source, meta.labels)) {
    return { ...spec, replicas: replicas || spec.replicas }
  }

  const unchosen = { ...spec, replicas: 0 }
  const sourceNode = state.nodes.get(dataReplicas(source)[0]?.node ?? '')
  if (replicationProblem(sourceNode, { hosts: 2, quorum: false })) return unchosen

  const defaulted = withDefaultStorage(state, meta, unchosen)
  const { storageClass } = defaulted
  const isOutsideClass = storageClass !== '' && violatesConstraints(state, source, { storageClass })
  return isOutsideClass ? withPlaceableReplicas(state, meta, unchosen) : defaulted
}

/**
 * Derives the spec of a restored volume from its source, but without a storage class, because the
 * snapshot is in a pool that the class does not allow. The notes explain this to the user.
 */
export function specWithoutClass(
  state: StateView,
  source: Volume,
  { replicas = 0 }: Pick<CommandOf<'CloneVolume'>, 'replicas'>,
  snapshot: string,
): ReturnType<typeof copiedSpec> {
  // The class's encryption must still hold, and the loss of its I/O limits must be reported.
  const protection = protectionOf(state, source)
  const classless = { ...source, spec: { ...source.spec, pool: '', storageClass: '' } }
  const count = { replicas: replicas || source.spec.replicas }
  const { notes, ...copy } = copiedSpec(state, classless, count, snapshot, protection)

  const { storageClass } = source.spec
  const note =
    `the volume gets no storage class, because its snapshot is in a pool outside class "${storageClass}"; ` +
    `to move it there, use keelson volume migrate --class ${storageClass}`

  return { ...copy, notes: [...notes, note] }
}

/**
 * Settles the data protection of the clone or restored volume `name` after its placement: lifts a
 * temporary encryption requirement, and emits a warning with `notes`. These list the protections of
 * `source` that the copy lacks, such as encryption or I/O limits.
 */
export function recordProtection(
  draft: Draft,
  name: string,
  source: Volume,
  notes: readonly string[],
): void {
  // `spec.encrypted` may have been set only to steer the placement to encrypted pools.
  endEncryptionRequirement(draft, name, source.spec)

  // Some clients, such as the CSI driver, do not show notes, so record them as an event too.
  if (notes.length > 0) {
    draft.event('Warning', 'CopyLessProtected', `volume/${name}`, notes.join('; '))
  }
}

/** The owner of a copy: the requested tenant, or else the tenant of the source. */
export function originOf(
  { kubernetes, tenant }: Pick<CommandOf<'CloneVolume'>, 'kubernetes' | 'tenant'>,
  { meta }: Volume,
): ResourceOrigin {
  const owner = tenant || meta.tenant
  return { ...(owner !== undefined && { tenant: owner }), ...(kubernetes && { kubernetes }) }
}

/**
 * The requested size, or the source's size for 0. Raises INVALID_ARGUMENT if it is too small.
 * `source` and `copy` describe the two objects in that error.
 */
export function resolveCopySize(
  sourceBytes: number,
  requestedBytes: number,
  source: string,
  copy: string,
): number {
  if (requestedBytes === 0) return sourceBytes
  if (requestedBytes >= sourceBytes) return requestedBytes

  const problem = `${source} has ${formatSize(sourceBytes)}, ${copy} of ${formatSize(requestedBytes)} is too small`
  throw new KeelsonError('INVALID_ARGUMENT', problem)
}
