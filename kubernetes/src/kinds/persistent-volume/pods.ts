/** Finds the Keelson volumes that a pod uses. */
import type { Volume } from '@keelson/shared/api'
import type { KubeObject } from '../../api-server/index.ts'
import type { ControllerContext } from '../context.ts'
import {
  CLAIMS,
  type Claim,
  handleOf,
  PERSISTENT_VOLUMES,
  type PersistentVolume,
} from './objects.ts'

/** A pod, as far as its volumes go. */
export interface Pod extends KubeObject {
  readonly spec: {
    readonly nodeName?: string
    readonly volumes?: readonly {
      readonly name: string
      readonly persistentVolumeClaim?: { readonly claimName: string }
      readonly ephemeral?: object
    }[]
  }
}

/** What is there, by key. */
export interface ClaimLookup {
  readonly claims: ReadonlyMap<string, Claim>
  readonly persistentVolumes: ReadonlyMap<string, PersistentVolume>
  readonly volumes: ReadonlyMap<string, Volume>
}

/** What there is now, whenever it is asked. */
export function createClaimLookup({ cluster, objects }: ControllerContext): () => ClaimLookup {
  const claims = objects<Claim>(CLAIMS)
  const persistentVolumes = objects<PersistentVolume>(PERSISTENT_VOLUMES)
  return () => ({
    claims: claims.all(),
    persistentVolumes: persistentVolumes.all(),
    volumes: cluster.volumes.all(),
  })
}

/** The volumes of a pod that are made and ours. */
export function findPodVolumes({ metadata, spec }: Pod, known: ClaimLookup): readonly Volume[] {
  return (spec.volumes ?? []).flatMap(({ ephemeral, name, persistentVolumeClaim }) => {
    // The claim of an ephemeral volume is called after pod and volume.
    const claimName = ephemeral ? `${metadata.name}-${name}` : persistentVolumeClaim?.claimName
    const claim = known.claims.get(`${metadata.namespace}/${claimName}`)
    const object = known.persistentVolumes.get(claim?.spec.volumeName ?? '')
    const volume = known.volumes.get(handleOf(object) ?? '')
    return volume ? [volume] : []
  })
}
