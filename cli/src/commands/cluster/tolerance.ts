/**
 * Formats the part of `cluster status` that says whether data, VMs and the control plane would
 * survive a node failure.
 */
import {
  FailureOutcome,
  type FailureTolerance,
  type Tolerance,
  type ToleranceGap,
} from '@keelson/shared/api'
import type { Description, Tone } from '../../output/index.ts'

const NAMED = 3

const OUTCOMES: Readonly<Partial<Record<FailureOutcome, readonly [string, Tone]>>> = {
  [FailureOutcome.FAILURE_OUTCOME_SURVIVES]: ['yes', 'good'],
  [FailureOutcome.FAILURE_OUTCOME_MANUAL]: ['only with manual fencing', 'warning'],
  [FailureOutcome.FAILURE_OUTCOME_STOPS]: ['no', 'bad'],
  [FailureOutcome.FAILURE_OUTCOME_EMPTY]: ['none yet', 'plain'],
}

/** One verdict for each part, followed by what it lacks. */
export function describeTolerance(
  { apps, controlPlane, data, gateways, kubernetes, vms }: FailureTolerance,
  to: Description,
): void {
  for (const [part, tolerance] of Object.entries({
    Data: data,
    VMs: vms,
    ...(gateways && { 'NAT gateways': gateways }),
    ...(apps && { Apps: apps }),
    'Control plane': controlPlane,
    ...(kubernetes && { 'Kubernetes control plane': kubernetes }),
  })) {
    const [verdict, tone] = (tolerance && OUTCOMES[tolerance.outcome]) ?? ['unknown', 'plain']
    to.line(`${part}: ${verdict}`, tone)
    for (const gap of tolerance?.gaps ?? []) to.line(`  ${gapText(gap)}`)
  }
}

/** One line for each cause, with the resources that it takes down. */
export function describeGaps(tolerance: Tolerance | undefined, to: Description): void {
  for (const gap of tolerance?.gaps ?? []) to.line(gapText(gap), 'warning')
}

function gapText({ count, problem, remedy, subjects }: ToleranceGap): string {
  const more = count > NAMED ? ` and ${count - NAMED} more` : ''
  return `${subjects.slice(0, NAMED).join(', ')}${more}: ${problem}; ${remedy}`
}
