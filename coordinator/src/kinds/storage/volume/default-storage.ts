/** Decides how a new volume is stored if its request names no class, replica count or nodes. */
import type { Volume, VolumeSpec } from '@keelson/shared/model'
import { demandOfVolume, findVolumePlaces } from '../../../placement/index.ts'
import {
  allowedClasses,
  choosesStorage,
  defaultClassOf,
  replicationProblem,
  type StateView,
} from '../../../state/index.ts'
import { storedSetting } from '../../common/lookup.ts'

/** The setting that names the default class. */
export const DEFAULT_CLASS_SETTING = 'vm.storage-class'

/** Three replicas keep a quorum and two copies when a node fails. */
const PREFERRED_REPLICAS = 3

/** The new volume, as far as its defaults depend on it. */
export type NewVolumeOwner = Pick<Volume['meta'], 'name' | 'tenant'> & {
  /** Its class is that of a Kubernetes claim, whose quota is kept by class. */
  readonly isClaim?: boolean
}

/** The default class of a tenant's volumes, empty for none, and the most replicas that they get. */
export function defaultStorageOf(
  state: StateView,
  tenant: string,
): Pick<VolumeSpec, 'replicas' | 'storageClass'> {
  const storageClass = defaultClassOf(state, tenant) || clusterClassFor(state, tenant)
  const replicas = state.classes.get(storageClass)?.spec.replicas ?? possibleReplicas(state)
  return { storageClass, replicas }
}

/**
 * Fills in the default class, or without one as many replicas as can be placed, up to three. The
 * count stays 0 if that is only one. A repeated request takes what it omits from the `stored` spec
 * instead, so that it still matches after the defaults or the class have changed.
 */
export function withDefaultStorage(
  state: StateView,
  owner: NewVolumeOwner,
  spec: VolumeSpec,
  stored?: VolumeSpec,
): VolumeSpec {
  const { isClaim, tenant = '' } = owner
  const onlyAllowedClass = isClaim ? '' : defaultClassOf(state, tenant)
  if (stored) return withStoredStorage(spec, stored, onlyAllowedClass)

  const storageClass =
    spec.storageClass ||
    onlyAllowedClass ||
    (choosesStorage(spec) ? '' : clusterClassFor(state, tenant))

  return withPlaceableReplicas(state, owner, { ...spec, storageClass })
}

/** Gives a spec that chooses no storage the most replicas that fit now, if that is two or more. */
export function withPlaceableReplicas(
  state: StateView,
  meta: NewVolumeOwner,
  spec: VolumeSpec,
): VolumeSpec {
  if (choosesStorage(spec)) return spec

  const subject = { name: meta.name, uid: meta.name }
  for (let replicas = possibleReplicas(state); replicas > 1; replicas--) {
    const demand = demandOfVolume({ meta, spec: { ...spec, replicas } })
    const { places } = findVolumePlaces(state, subject, demand, { explain: false })
    if (places.length > 0) return { ...spec, replicas }
  }

  return spec
}

function withStoredStorage(
  spec: VolumeSpec,
  stored: VolumeSpec,
  onlyAllowedClass: string,
): VolumeSpec {
  const tookDefault = !choosesStorage(spec) || stored.storageClass === onlyAllowedClass
  const storageClass = spec.storageClass || (tookDefault ? stored.storageClass : '')
  if (storageClass !== stored.storageClass) return spec

  const pool = spec.pool || (storageClass === '' ? '' : stored.pool)
  return { ...spec, storageClass, pool, replicas: spec.replicas || stored.replicas }
}

/** The cluster's default class; empty if there is none, or the tenant may not use it. */
function clusterClassFor(state: StateView, tenant: string): string {
  const name = storedSetting<string>(state, DEFAULT_CLASS_SETTING) ?? ''
  const isAllowed = tenant === '' || (allowedClasses(state, tenant)?.has(name) ?? true)
  return isAllowed ? name : ''
}

/** The most replicas, up to three, that the DRBD of the nodes with a pool can connect. */
function possibleReplicas(state: StateView): number {
  for (let hosts = PREFERRED_REPLICAS; hosts > 1; hosts--) {
    const nodes = new Set<string>()
    for (const { pool } of state.nodeIndex.candidates()) {
      const { node } = pool.spec
      if (!replicationProblem(state.nodes.get(node), { hosts, quorum: false })) nodes.add(node)
      if (nodes.size === hosts) return hosts
    }
  }

  return 1
}
