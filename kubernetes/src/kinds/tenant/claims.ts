/**
 * Sums the storage that a namespace's claims request. When a ResourceQuota changes, Kubernetes
 * recounts it and may miss a claim admitted at that moment, until the next recount minutes later.
 */

import { quantityToInteger } from '@keelson/shared/apps'
import type { KubeObject } from '../../api-server/index.ts'
import { type Amounts, CLASS_STORAGE } from './amounts.ts'

/** A claim, as far as its size is asked for. */
export interface StorageClaim extends KubeObject {
  readonly spec: {
    readonly resources?: { readonly requests?: { readonly storage?: string } }
    readonly storageClassName?: string
  }
}

/** What claims use of a quota that bounds these amounts. */
export function sumClaimedStorage(claims: readonly StorageClaim[], hard: Amounts): Amounts {
  const used: Record<string, bigint> = {}
  for (const { spec } of claims) {
    const bytes = quantityToInteger(spec.resources?.requests?.storage ?? 0)
    for (const name of ['requests.storage', `${spec.storageClassName}${CLASS_STORAGE}`]) {
      if (name in hard) used[name] = (used[name] ?? 0n) + bytes
    }
  }

  return Object.fromEntries(Object.entries(used).map(([name, bytes]) => [name, `${bytes}`]))
}
