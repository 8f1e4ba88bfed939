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

const nameIn = (key: string): string | undefined => splitKey(key)[1]

/** Raises INVALID_ARGUMENT if a quota adds a name that the tenant's tree has no space for. */
export function checkQuotaNames(
  state: StateView,
  tenant: string,
  before: Amounts,
  after: Amounts,
): void {
  const addsName = [...after.keys()].some((key) => !before.has(key) && nameIn(key) !== undefined)
  if (!addsName || tenant === ROOT_TENANT) return

  const topLevelTenant = tenantAncestry(tenant).at(-2)!
  const keysOfOtherTenants = new Set<string>()
  const tree = [topLevelTenant]
  for (const name of tree) {
    tree.push(...state.tenancy.childrenOf(name))
    if (name === tenant) continue

    for (const key of state.tenancy.standing(name).quota.keys()) keysOfOtherTenants.add(key)
  }

  if ([...after.keys()].every((key) => before.has(key) || keysOfOtherTenants.has(key))) return

  const keys = new Set([...keysOfOtherTenants, ...after.keys()])
  const names = [...keys].flatMap((key) => nameIn(key) ?? [])
  const length = names.reduce((sum, name) => sum + name.length, 0)
  if (names.length <= MAX_NAMES && length <= MAX_TOTAL_LENGTH) return

  refuseInvalid(
    `spec.quota: the quotas of tenant "${topLevelTenant}" and its descendants may name at most ${MAX_NAMES} different classes, devices and other resources, with ${MAX_TOTAL_LENGTH} characters in total; remove unused ones first`,
  )
}

/** The amounts that fit in a response. The longest names are left out first. */
export function shownAmounts(amounts: Amounts): Amounts {
  const lengthOf = (key: string): number => (nameIn(key) === undefined ? 0 : key.length)
  if ([...amounts.keys()].reduce((sum, key) => sum + key.length, 0) <= MAX_SHOWN_LENGTH) {
    return amounts
  }

  const shown = new Map<string, number>()
  let length = 0
  for (const [key, amount] of [...amounts].sort(([a], [b]) => lengthOf(a) - lengthOf(b))) {
    length += lengthOf(key)
    if (length > MAX_SHOWN_LENGTH) break

    shown.set(key, amount)
  }

  return shown
}
