/** Checks failure-domain guarantees: the requested ones, or those of all policies. */
import type { Guarantee, GuaranteeCheck, PlacementPolicy } from '@keelson/shared/model'
import {
  buildClusterModel,
  checkGuarantee,
  type FleetView,
  fleetView,
  placedRules,
  vmGuarantees,
} from '../placement/index.ts'
import type { StateView } from '../state/index.ts'

/** The guarantees to check. */
export interface GuaranteeQuery {
  /** None asks about those of the policies. */
  readonly guarantees: readonly Guarantee[]
  /** Only what this tenant owns; empty for all. */
  readonly tenant: string
}

/** A check of each loss, those that do not hold first. */
export function checkGuarantees(
  state: StateView,
  { guarantees, tenant }: GuaranteeQuery,
): GuaranteeCheck[] {
  return (guarantees.length > 0 ? verify(state, guarantees) : verifyPolicies(state, tenant))
    .map((check) => (tenant === '' ? check : ofTenant(state, check, tenant)))
    .sort((a, b) => Number(a.holds) - Number(b.holds))
}

/** The guarantees that would not hold under a policy for what is placed already. */
export function guaranteesBrokenBy(state: StateView, policy: PlacementPolicy): GuaranteeCheck[] {
  if (inForce(policy.guarantees).length === 0) return []

  const { fleet, guarantees, rules } = buildClusterModel(fleetView(state)).change({
    type: 'SetPolicy',
    policy,
  })

  const { name: owner, scope } = policy
  const checked = inForce(scope === 'Tenant' ? policy.guarantees : guarantees)
  const checks =
    scope === 'Tenant'
      ? verifyOwned(state, fleet, rules, { owner, guarantees: checked })
      : checked.flatMap((one) => checkGuarantee(fleet, rules, one, 1 / checked.length))

  return checks.filter(({ holds }) => !holds)
}

function verify(state: StateView, guarantees: readonly Guarantee[]): GuaranteeCheck[] {
  const view = fleetView(state)
  const rules = placedRules(view)
  const share = 1 / guarantees.length
  return guarantees.flatMap((guarantee) => checkGuarantee(view.fleet, rules, guarantee, share))
}

/** Those of the cluster for everything, and those of tenants for what each of them owns. */
function verifyPolicies(state: StateView, tenant: string): GuaranteeCheck[] {
  return [...vmGuarantees(state)].flatMap(([owner, guarantees]) => {
    if (owner === '') return verify(state, inForce(guarantees))
    if (tenant !== '' && owner !== tenant) return []
    return verifyOwned(state, fleetView(state).fleet, placedRules(fleetView(state)), {
      owner,
      guarantees: inForce(guarantees),
    })
  })
}

/** One tenant's guarantees: capacity is guaranteed only for its VMs. */
function verifyOwned(
  state: StateView,
  fleet: FleetView['fleet'],
  rules: ReturnType<typeof placedRules>,
  { guarantees, owner }: { readonly owner: string; readonly guarantees: readonly Guarantee[] },
): GuaranteeCheck[] {
  const owned: typeof rules = {
    ...rules,
    vm(name) {
      const rule = rules.vm(name)
      return ownerOf(state, `vm/${name}`) === owner ? rule : { ...rule, failoverMode: 'None' }
    },
  }

  return guarantees
    .flatMap((guarantee) => checkGuarantee(fleet, owned, guarantee, 1 / guarantees.length))
    .map((check) => ofTenant(state, check, owner))
}

function inForce(guarantees: readonly Guarantee[]): Guarantee[] {
  return guarantees.filter(({ mode }) => mode !== 'Off')
}

/** The check as far as it concerns what one tenant owns. */
function ofTenant(state: StateView, check: GuaranteeCheck, tenant: string): GuaranteeCheck {
  if (check.holds) return check

  const breaks = check.breaks.filter(({ subject }) => ownerOf(state, subject) === tenant)
  if (breaks.length > 0) return { ...check, breaks, breakCount: breaks.length }

  const summary = `no resource of tenant "${tenant}" would be affected, but ${check.summary}`
  return { ...check, holds: true, summary, breaks, breakCount: 0, shortages: [] }
}

function ownerOf({ virtualMachines, volumes }: StateView, subject: string): string {
  const name = subject.slice(subject.indexOf('/') + 1)
  const record = subject.startsWith('vm/') ? virtualMachines.get(name) : volumes.get(name)
  return record?.meta.tenant ?? ''
}
