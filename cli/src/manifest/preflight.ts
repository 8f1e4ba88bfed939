/**
 * Has the coordinator validate all API calls planned from manifests before any is made, and
 * reorders those that must wait for others.
 */

import { PlacementReport, type RefusedCall, ResourceServiceService } from '@keelson/shared/api'
import { CODES, type Code, KeelsonError, type Reason } from '@keelson/shared/errors'
import { MAX_ITEMS } from '@keelson/shared/model'
import type { Session } from '../verb/index.ts'
import { inFile } from './read.ts'
import { sendStep } from './send.ts'
import type { SettingTexts } from './settings.ts'
import { awaitsData, dependsOn, type Step } from './steps.ts'

/** Steps in an order that the coordinator accepts. */
export interface Preflight {
  readonly steps: readonly Step[]
  /** Steps whose verdict is known only after earlier steps have taken effect. */
  readonly unchecked: readonly Step[]
}

interface Refusal {
  readonly index: number
  readonly error: KeelsonError
  readonly tentative: boolean
}

/** Limits of one CheckChanges call. */
const MAX_CALLS = MAX_ITEMS.CheckChangesRequest.calls
const MAX_JSON_BYTES = 2 * 1024 ** 2

/**
 * Raises the first refusal. A refused step is first tried again after the others, because one of
 * them may release the address, volume or quota that it needs. The steps see the new `settings`.
 */
export async function preflight(
  session: Session,
  planned: readonly Step[],
  settings?: SettingTexts,
): Promise<Preflight> {
  let steps = planned
  let refusedBefore = Infinity
  for (;;) {
    const unchecked: Step[] = []
    const refused = new Map<Step, KeelsonError>()
    for (const refusal of await check(session, steps, settings)) {
      const step = steps[refusal.index]!
      if (isInconclusive(refusal, steps, unchecked)) unchecked.push(step)
      else refused.set(step, inFile(step.plan.manifest.shown, refusal.error, step.plan.subject))
    }

    const [first] = refused.values()
    if (!first) return { steps, unchecked }

    const later: Step[] = []
    for (const step of steps) {
      if (refused.has(step) || dependsOn(step, later)) later.push(step)
    }

    if (refused.size >= refusedBefore || later[0] === steps.at(-later.length)) throw first

    refusedBefore = refused.size
    steps = [...steps.filter((step) => !later.includes(step)), ...later]
  }
}

function isInconclusive(
  { error, index, tentative }: Refusal,
  steps: readonly Step[],
  unchecked: readonly Step[],
): boolean {
  if (tentative) return true

  const step = steps[index]!
  const earlier = steps.slice(0, index)
  const isTooEarly = error.code === 'FAILED_PRECONDITION' && error.reason !== 'over-quota'
  if ((isTooEarly || isUnresolved(error)) && dependsOn(step, unchecked)) return true
  if (isTooEarly && awaitsData(step, earlier)) return true

  // Placement sees a new bridge only when its node has reported the link.
  const followsBridge = earlier.some(({ plan }) => plan.definition.resource === 'Bridge')
  return error.reason === 'not-placeable' && followsBridge && 'interfaces' in step.plan.spec
}

/** The name of a resource that does not exist yet is ambiguous if other tenants use it. */
function isUnresolved({ code, reason }: KeelsonError): boolean {
  return code === 'NOT_FOUND' || reason === 'ambiguous'
}

async function check(
  session: Session,
  steps: readonly Step[],
  settings?: SettingTexts,
): Promise<Refusal[]> {
  const calls = steps.map(({ effect, method, request }) => ({
    method: method.path.split('/').at(-1)!,
    // UpdateVirtualMachine requires a version; CheckChanges does not compare it.
    request: effect === 'replace' ? { ...request, expectedResourceVersion: 1 } : request,
  }))
  if (settings) calls.unshift({ method: 'UpdateSettings', request: { values: settings } })

  if (calls.length > MAX_CALLS || Buffer.byteLength(JSON.stringify(calls)) > MAX_JSON_BYTES) {
    return checkSeparately(session, steps)
  }

  const client = await session.client()
  const { refusals } = await client.call(ResourceServiceService.checkChanges, { calls })
  if (settings && refusals[0]?.index === 0) throw errorOf(refusals[0])

  const offset = calls.length - steps.length
  return refusals.map((refusal) => ({
    ...refusal,
    index: refusal.index - offset,
    error: errorOf(refusal),
  }))
}

/** For very large runs: no step sees the effects of another. */
async function checkSeparately(session: Session, steps: readonly Step[]): Promise<Refusal[]> {
  const refusals: Refusal[] = []
  for (const [index, step] of steps.entries()) {
    await sendStep(session, step, true).catch((cause: unknown) => {
      const error = KeelsonError.from(cause)
      if (['CANCELLED', 'DEADLINE_EXCEEDED', 'UNAVAILABLE'].includes(error.code)) throw error

      const earlier = steps.slice(0, index)
      const isMissing = isUnresolved(error) || error.reason === 'not-placeable'
      const tentative =
        (isMissing && earlier.some(({ effect }) => effect === 'create')) ||
        (error.code !== 'INVALID_ARGUMENT' && dependsOn(step, earlier))

      refusals.push({ index, error, tentative })
    })
  }

  return refusals
}

function errorOf({ code, details, error, placementReport, reason }: RefusedCall): KeelsonError {
  const name = (Object.keys(CODES) as Code[]).find((one) => CODES[one] === code) ?? 'UNKNOWN'
  return new KeelsonError(name, error, {
    details,
    report: placementReport && PlacementReport.toJSON(placementReport),
    ...(reason && { reason: reason as Reason }),
  })
}
