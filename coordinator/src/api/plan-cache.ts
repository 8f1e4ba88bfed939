/** Keeps previewed plans in memory, so that a later call can approve them. */

const PLAN_LIFE_MS = 15 * 60_000
/** Most plans that are kept; the oldest goes. */
const KEPT_PLANS = 32

/** A plan with its time. */
export type CachedPlan<Plan> = Plan & { readonly expiresAt: number }

/** Plans by id, each for a quarter of an hour. */
export interface PlanCache<Plan> {
  keep(plan: Plan, now: number): CachedPlan<Plan>
  find(id: string, now: number): CachedPlan<Plan> | undefined
  forget(id: string): void
}

/** Creates an empty cache. */
export function createPlanCache<Plan extends { readonly id: string }>(): PlanCache<Plan> {
  const plans = new Map<string, CachedPlan<Plan>>()

  const prune = (now: number) => {
    for (const [id, { expiresAt }] of plans) {
      if (expiresAt <= now) plans.delete(id)
    }
  }

  return {
    keep(plan, now) {
      prune(now)
      if (plans.size >= KEPT_PLANS) plans.delete(plans.keys().next().value!)

      const kept = { ...plan, expiresAt: now + PLAN_LIFE_MS }
      plans.set(plan.id, kept)
      return kept
    },
    find(id, now) {
      prune(now)
      return plans.get(id)
    },
    forget: (id) => void plans.delete(id),
  }
}
