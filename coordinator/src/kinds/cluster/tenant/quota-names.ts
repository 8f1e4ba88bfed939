/**
 * Limits the names of classes, devices and Kubernetes resources in quotas. A tenant's status
 * combines the names of its children and ancestors, so a limit per request is not enough.
 */
import { MAX_ITEMS, ROOT_TENANT, tenantAncestry } from '@keelson/shared/model'
import { type Amounts, type StateView, splitKey } from '../../../state/index.ts'
import { refuseInvalid } from '../../common/refuse.ts'

/** For a top-level tenant and its descendants together. */
const MAX_NAMES = MAX_ITEMS.TenantResources.extended
const MAX_TOTAL_LENGTH = 16_384

/**
 * The limit on the key length of each total in a status. Only the root tenant's totals, or quotas
 * from earlier releases, can exceed it.
 */
const MAX_SHOWN_LENGTH = 65_536

const customNameIn = (key: string): string | undefined => splitKey(key)[1]

/**
 * Limits how many different storage classes, devices and Kubernetes resources the quotas of a
 * top-level tenant and its descendants may name. Throws INVALID_ARGUMENT if changing the tenant's
 * quota from `before` to `after` adds a name beyond the limit on their number or total length.
 */
export function checkQuotaNames(
  state: StateView,
  tenant: string,
  before: Amounts,
  after: Amounts,
): void {
  const addsName = [...after.keys()].some(
    (key) => !before.has(key) && customNameIn(key) !== undefined,
  )
  if (!addsName || tenant === ROOT_TENANT) return

  // The ancestry ends with the root tenant, so the top-level tenant is second to last.
  const topLevelTenant = tenantAncestry(tenant).at(-2)!
  const keysOfOtherTenants = quotaKeysInTree(state, topLevelTenant, { except: tenant })

  // A change that adds no key to the tree is allowed even if the tree is already over the limit.
  if ([...after.keys()].every((key) => before.has(key) || keysOfOtherTenants.has(key))) return

  const keys = new Set([...keysOfOtherTenants, ...after.keys()])
  const names = [...keys].flatMap((key) => customNameIn(key) ?? [])
  const length = names.reduce((sum, name) => sum + name.length, 0)
  if (names.length <= MAX_NAMES && length <= MAX_TOTAL_LENGTH) return

  refuseInvalid(
    `spec.quota: the quotas of tenant "${topLevelTenant}" and its descendants may name at most ${MAX_NAMES} different classes, devices and other resources, with ${MAX_TOTAL_LENGTH} characters in total; remove unused ones first`,
  )
}

/** The keys in the quotas of a tenant and all its descendants, leaving out the tenant `except`. */
function quotaKeysInTree(
  state: StateView,
  topTenant: string,
  { except }: { readonly except: string },
): ReadonlySet<string> {
  const keys = new Set<string>()

  // Walk breadth-first: the loop also visits the children that it appends.
  const queue = [topTenant]
  for (const name of queue) {
    queue.push(...state.tenancy.childrenOf(name))
    if (name === except) continue

    for (const key of state.tenancy.standing(name).quota.keys()) keys.add(key)
  }

  return keys
}

/**
 * Trims a map of quota amounts for an API response, if its keys together exceed `MAX_SHOWN_LENGTH`
 * characters. Entries with the longest keys are dropped first.
 */
export function shownAmounts(amounts: Amounts): Amounts {
  // Built-in keys such as "cpuMillis" name no class or device. They count as 0, and always stay.
  const lengthOf = (key: string): number => (customNameIn(key) === undefined ? 0 : key.length)

  // The full key lengths are an upper bound, so if they fit, nothing needs trimming.
  const totalKeyLength = [...amounts.keys()].reduce((sum, key) => sum + key.length, 0)
  if (totalKeyLength <= MAX_SHOWN_LENGTH) return amounts

  const shown = new Map<string, number>()
  let length = 0
  for (const [key, amount] of [...amounts].sort(([a], [b]) => lengthOf(a) - lengthOf(b))) {
    length += lengthOf(key)
    if (length > MAX_SHOWN_LENGTH) break

    shown.set(key, amount)
  }

  return shown
}
