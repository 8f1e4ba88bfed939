/** Finds the volumes of an app that are smaller than their claims request. */
import { type KubeObject, quantityOrZero } from '../../api-server/index.ts'
import type { ControllerContext } from '../context.ts'
import { CLAIMS } from '../persistent-volume/index.ts'
import type { AppEvidence } from './causes.ts'
import type { NotReadyCause } from './objects.ts'

interface SizedClaim extends KubeObject {
  readonly spec: { readonly resources?: { readonly requests?: { readonly storage?: string } } }
  readonly status?: { readonly capacity?: { readonly storage?: string } }
}

/** The claims that are growing. */
export interface GrowingClaims {
  /** Calls `collect` only if some claim of the namespace is growing. */
  causeIn(
    namespace: string,
    collect: () => Promise<AppEvidence>,
  ): Promise<NotReadyCause | undefined>
  /** Calls with the namespace of a claim that starts or stops growing. */
  onChange(listen: (namespace: string) => void): void
}

/** Watches the claims. */
export function watchGrowingClaims({ objects }: Pick<ControllerContext, 'objects'>): GrowingClaims {
  const claims = objects<SizedClaim>(CLAIMS)
  const growing = new Set<string>()
  const listeners: ((namespace: string) => void)[] = []

  claims.onChange((key) => {
    if (isGrowing(claims.all().get(key)) === growing.has(key)) return
    if (!growing.delete(key)) growing.add(key)

    for (const listen of listeners) listen(key.split('/')[0]!)
  })

  return {
    async causeIn(namespace, collect) {
      await claims.listed
      if (!growing.values().some((key) => key.startsWith(`${namespace}/`))) return undefined

      // A file system grows only while it is mounted, so a spare claim would never finish.
      const { pods } = await collect()
      const name = pods
        .flatMap(({ spec }) => spec?.volumes ?? [])
        .map((volume) => volume.persistentVolumeClaim?.claimName)
        .find((claim) => growing.has(`${namespace}/${claim}`))

      return name ? { reason: 'Progressing', message: `volume ${name} is growing` } : undefined
    },
    onChange: (listen) => void listeners.push(listen),
  }
}

function isGrowing(claim: SizedClaim | undefined): boolean {
  const capacity = claim?.status?.capacity?.storage
  const requested = claim?.spec.resources?.requests?.storage
  return capacity !== undefined && quantityOrZero(capacity) < quantityOrZero(requested)
}
