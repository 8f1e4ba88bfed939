/** Validates placement policies, guarantees and rebalance limits. */
import { refuseInvalid } from '@keelson/shared/errors'
import {
  checkLabelKey,
  type Guarantee,
  MAX_ITEMS,
  type PlacementPolicy,
  type RebalanceLimits,
} from '@keelson/shared/model'
import { DEFAULT_WEIGHTS } from '../choose/index.ts'

/** Largest weight of a score part: sums of costs stay exact below it. */
const MAX_WEIGHT = 1_000_000
/** Limited because each guarantee is verified for every failure domain of its label. */
const MAX_GUARANTEES = MAX_ITEMS.PlacementPolicy.guarantees
/** Maximum domains lost at once in one guarantee. */
const MAX_LOSSES = 16
/** Maximum bandwidth windows in one policy. */
const MAX_WINDOWS = MAX_ITEMS.RebalanceLimits.windows
const MINUTES_PER_DAY = 24 * 60

/** Validates a policy without the cluster state. Raises INVALID_ARGUMENT for the first problem. */
export function checkPolicy(policy: PlacementPolicy): void {
  if (policy.scope === 'Cluster' && policy.name !== '') {
    refuseInvalid(`the cluster policy must not have a name, got "${policy.name}"`)
  }

  if (policy.scope !== 'Cluster' && policy.name === '') {
    refuseInvalid(
      `a policy of a ${policy.scope === 'Tenant' ? 'tenant' : 'storage class'} requires a name`,
    )
  }

  checkWeights(policy.weights)
  checkGuarantees(policy)
  checkPercent('cpu_overcommit_percent', policy.cpuOvercommitPercent, 100, 100_000)
  checkPercent('min_free_data_percent', policy.minFreeDataPercent, 0, 99)
  checkPercent('min_free_metadata_percent', policy.minFreeMetadataPercent, 0, 99)
  checkPercent('max_wear_percent', policy.maxWearPercent, 0, 100)

  if (policy.rebalanceLimits && policy.scope !== 'Cluster') {
    refuseInvalid("only the cluster's policy may limit rebalancing")
  }

  if (policy.rebalanceLimits) checkLimits(policy.rebalanceLimits)
}

function checkWeights(weights: PlacementPolicy['weights']): void {
  const validParts = Object.keys(DEFAULT_WEIGHTS)
  for (const [part, weight] of Object.entries(weights)) {
    if (!validParts.includes(part)) {
      refuseInvalid(`unknown score component "${part}"; use one of ${validParts.join(', ')}`)
    }

    if (!Number.isFinite(weight)) {
      refuseInvalid(`weight of "${part}" is ${weight}, it must be finite`)
    }

    if (weight < 0) refuseInvalid(`weight of "${part}" is ${weight}, it must not be negative`)

    if (weight > MAX_WEIGHT) {
      refuseInvalid(`weight of "${part}" is ${weight}, at most ${MAX_WEIGHT} is possible`)
    }
  }
}

function checkGuarantees({ guarantees }: PlacementPolicy): void {
  if (guarantees.length > MAX_GUARANTEES) {
    refuseInvalid(`${guarantees.length} guarantees, at most ${MAX_GUARANTEES} are possible`)
  }

  const usedLabels = new Set<string>()
  for (const guarantee of guarantees) {
    checkOneGuarantee(guarantee)
    const { failureDomain } = guarantee
    if (usedLabels.has(failureDomain)) {
      refuseInvalid(`there are two guarantees about ${describeDomain(guarantee)}`)
    }

    usedLabels.add(failureDomain)
  }
}

/** Validates a guarantee's label and number of losses. Raises INVALID_ARGUMENT. */
export function checkOneGuarantee(guarantee: Guarantee): void {
  const { failureDomain, losses } = guarantee
  const isAboutSingleNodes = failureDomain === ''
  if (!isAboutSingleNodes) checkLabelKey(failureDomain)
  if (Number.isInteger(losses) && losses >= 1 && losses <= MAX_LOSSES) return

  const domain = describeDomain(guarantee)
  refuseInvalid(
    `the guarantee about ${domain} has ${losses} losses, 1 to ${MAX_LOSSES} are possible`,
  )
}

function describeDomain({ failureDomain }: Guarantee): string {
  return failureDomain === '' ? 'single nodes' : failureDomain
}

/** Validates rebalance limits. Raises INVALID_ARGUMENT for the first problem. */
export function checkLimits(limits: RebalanceLimits): void {
  if (limits.failureDomain !== '') checkLabelKey(limits.failureDomain)

  const { bandwidthBytesPerSecond, movesPerDomain, movesPerNode, windows } = limits
  const counts = { movesPerNode, movesPerDomain, bandwidthBytesPerSecond }
  for (const [name, count] of Object.entries(counts)) {
    if (!Number.isInteger(count) || count < 0) {
      refuseInvalid(`${name} is ${count}, it must be a non-negative integer`)
    }
  }

  if (windows.length > MAX_WINDOWS) {
    refuseInvalid(`${windows.length} bandwidth windows, at most ${MAX_WINDOWS} are possible`)
  }

  for (const { bandwidthBytesPerSecond: bandwidth, endMinute, startMinute } of windows) {
    for (const minute of [startMinute, endMinute]) {
      if (!Number.isInteger(minute) || minute < 0 || minute >= MINUTES_PER_DAY) {
        refuseInvalid(`minute of the day ${minute} is not between 0 and ${MINUTES_PER_DAY - 1}`)
      }
    }

    if (!Number.isInteger(bandwidth) || bandwidth < 0) {
      refuseInvalid(`bandwidth of a window is ${bandwidth}, it must be a non-negative integer`)
    }
  }

  for (const one of [limits, ...windows]) checkCopyLimit(one.bandwidthBytesPerSecond)
}

/** Raises INVALID_ARGUMENT for a limit that DRBD would exceed. 0 is no limit. */
export function checkCopyLimit(bytesPerSecond: number): void {
  if (bytesPerSecond > 0 && bytesPerSecond < 2 ** 20) {
    refuseInvalid('the bandwidth limit must be at least 1 MiB per second')
  }
}

function checkPercent(name: string, value: number | undefined, min: number, max: number): void {
  if (value === undefined) return

  if (!Number.isInteger(value) || value < min || value > max) {
    refuseInvalid(`${name} is ${value}, it must be a whole number from ${min} to ${max}`)
  }
}
