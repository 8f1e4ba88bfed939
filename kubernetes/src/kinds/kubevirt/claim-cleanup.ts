/** Deletes the PersistentVolumeClaims that Keelson created, once their volumes are gone. */
import type { Controller } from '../../controllers/index.ts'
import type { ControllerContext } from '../context.ts'
import {
  CLAIMS,
  type Claim,
  handleOf,
  PERSISTENT_VOLUMES,
  type PersistentVolume,
} from '../persistent-volume/index.ts'
import { isManagedByKeelson } from '../published/index.ts'

/** Creates the controller; its keys are names of volumes, which their objects share. */
export function createClaimCleanupController({
  api,
  cluster,
  objects,
}: ControllerContext): Controller {
  const claims = objects<Claim>(CLAIMS)
  const there = objects<PersistentVolume>(PERSISTENT_VOLUMES)
  return {
    name: 'claims',
    follow(look) {
      cluster.volumes.onChange(look)
      there.onChange(look)
    },
    async reconcile(name) {
      const volume = there.all().get(name)
      if (!volume || handleOf(volume) !== name || cluster.volumes.all().has(name)) return undefined

      await claims.listed

      const { claimRef } = volume.spec
      const claim = claims.all().get(`${claimRef?.namespace}/${claimRef?.name}`)
      if (!claim || !isManagedByKeelson(claim) || claim.spec.volumeName !== name) return undefined

      // It stays until the claim is gone, so that a crash between the two is made good.
      if (!volume.metadata.deletionTimestamp) await api.remove(PERSISTENT_VOLUMES, volume)
      if (!claim.metadata.deletionTimestamp) await api.remove(CLAIMS, claim)
      return undefined
    },
  }
}
