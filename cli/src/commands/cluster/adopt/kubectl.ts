/** Reads the objects of a Cozystack cluster with kubectl, for adoption. */
import { KeelsonError } from '@keelson/shared/errors'
import type { Kubectl } from '../../../kubectl/index.ts'
import type { CozystackObjects } from './plan.ts'

/** Reads the cluster; raises FAILED_PRECONDITION without Flux, and what kubectl complains of. */
export async function readCozystack(kubectl: Kubectl): Promise<CozystackObjects> {
  const releases = await kubectl.list(['helmreleases.helm.toolkit.fluxcd.io']).catch((cause) => {
    throw new KeelsonError('FAILED_PRECONDITION', 'cannot read Flux HelmReleases', { cause })
  })

  return {
    releases,
    claims: await kubectl.list(['persistentvolumeclaims']),
    volumes: await kubectl.list(['persistentvolumes']),
  }
}
