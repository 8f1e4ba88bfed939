/** Finds the resources that limit how many more VMs fit. */
import type { Fleet, VmRequest, VolumeRequest } from '../fleet/index.ts'
import { upperBound } from './bound.ts'

/** A resource or constraint that limits how many copies of a request fit. */
export interface BindingResource {
  /**
   * A column name; "storage"; "standby" for failover capacity; "domains" for the spread of replicas
   * over failure domains; "rules" for all node and pool filters.
   */
  readonly name: string
  /** Upper bound on the copies if only this resource limited them; Infinity for a constraint. */
  readonly alone: number
  /** Upper bound if each copy used half as much of the resource, or ignored the constraint. */
  readonly relieved: number
}

/**
 * Ranks the resources and constraints that limit how many copies of a VM fit, most limiting first.
 * For example, if halving the VM's memory would allow 40 copies and halving its CPU 22, memory
 * comes first. `bound` is the current upper bound on the copies.
 *
 * Each entry has the bound with that limit relaxed (`relieved`), and with no other limit (`alone`).
 * The lowest `alone` breaks ties, as when several resources run out together.
 */
export function bindingResources(
  fleet: Fleet,
  request: VmRequest,
  bound: number,
  effort = 1,
): BindingResource[] {
  const variants = variantsOf(fleet, request)

  // The bounds are only compared, so rough ones suffice: up to two per variant share the effort.
  const rough = { effort: effort / (2 * variants.length) }
  const resources = variants.map(({ name, aloneRequest, relievedRequest }) => ({
    name,
    alone: aloneRequest ? upperBound(fleet, aloneRequest, rough) : Infinity,
    // Relaxing a limit cannot make fewer copies fit.
    relieved: Math.max(bound, upperBound(fleet, relievedRequest, rough)),
  }))

  return resources.sort((a, b) => compare(b.relieved, a.relieved) || compare(a.alone, b.alone))
}

/** Like subtraction, but two infinities compare as equal instead of giving NaN. */
function compare(a: number, b: number): number {
  return a === b ? 0 : a - b
}

/** Two versions of a request: one needs only this resource, the other needs less of it. */
interface Variant {
  readonly name: string
  readonly aloneRequest: VmRequest | undefined
  readonly relievedRequest: VmRequest
}

/** Builds what-if versions of a request, to find the resource or constraint that limits it most. */
function variantsOf(fleet: Fleet, request: VmRequest): Variant[] {
  return [...resourceVariants(fleet, request), ...constraintVariants(request)]
}

/**
 * Builds two what-if requests for each resource that a VM needs, including storage: `aloneRequest`
 * needs nothing but that resource, and `relievedRequest` needs half as much of it.
 */
function resourceVariants(fleet: Fleet, request: VmRequest): Variant[] {
  const { amounts, failoverMode, volumes } = request
  const variants: Variant[] = amounts.map((amount) => ({
    name: fleet.columns[amount.column]!.name,
    aloneRequest: {
      ...request,
      amounts: [amount],
      volumes: [],
      locality: 'Ignored',
      // Failover reserves use the resource too, but without volumes there is no replica to follow.
      failoverMode: failoverMode === 'None' ? 'None' : 'Any',
    },
    relievedRequest: {
      ...request,
      amounts: amounts.map((other) =>
        other === amount ? { ...other, amount: other.amount / 2 } : other,
      ),
    },
  }))

  if (volumes.length > 0) {
    variants.push({
      name: 'storage',
      aloneRequest: { ...request, amounts: [], locality: 'Ignored', failoverMode: 'None' },
      relievedRequest: {
        ...request,
        volumes: volumes.map((volume) => ({ ...volume, sizeBytes: volume.sizeBytes / 2 })),
      },
    })
  }

  return variants
}

/**
 * Builds what-if requests that show which constraint limits a VM most. Each `relievedRequest`
 * drops one constraint: failover capacity ('standby'), replica spread ('domains'), or node and pool
 * filters ('rules'). A constraint is not tried on its own, so there is no `aloneRequest`.
 */
function constraintVariants(request: VmRequest): Variant[] {
  const { nodes, failoverMode, volumes } = request
  const withVolumes = (change: Partial<VolumeRequest>): VmRequest => ({
    ...request,
    volumes: volumes.map((volume) => ({ ...volume, ...change })),
  })

  const variants: Variant[] = []
  if (failoverMode !== 'None') {
    variants.push({
      name: 'standby',
      aloneRequest: undefined,
      relievedRequest: { ...request, failoverMode: 'None' },
    })
  }

  if (volumes.some(({ spread }) => spread.length > 0)) {
    variants.push({
      name: 'domains',
      aloneRequest: undefined,
      relievedRequest: withVolumes({ spread: [] }),
    })
  }

  if (nodes || volumes.some(({ pools }) => pools)) {
    variants.push({
      name: 'rules',
      aloneRequest: undefined,
      relievedRequest: { ...withVolumes({ pools: undefined }), nodes: undefined },
    })
  }

  return variants
}
