/** Adds the forecast to the answers of placement, which knows only capacity and replicas. */
import {
  type GuaranteeCheck,
  type Impact,
  plural,
  type WhatIfResult,
  type WhatIfStep,
} from '@keelson/shared/model'
import { fleetView, withImpacts } from '../../../placement/index.ts'
import type { StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { isVmDown } from '../../vms/vm/outage.ts'
import { lossOf } from '../fencing/volume-loss.ts'
import type { ControlPlane } from '../node/control-plane.ts'
import { type Exposure, needsManualFencing, summarize, withAlreadyDown } from './exposures.ts'
import { forecastLoss, isTooLarge } from './forecast.ts'

/** Returns the check unchanged if it covers several domains, or the cluster is too large. */
export function checkWithForecast(
  state: StateView,
  plane: ControlPlane,
  check: GuaranteeCheck,
): GuaranteeCheck {
  if (isTooLarge(state) || check.domains.length !== 1) return check

  const nodes = nodesInDomain(state, check.guarantee.failureDomain, check.domains[0]!)
  const exposed = exposuresBeyond(check.breaks, state, plane, nodes)
  const vms = exposed.filter(({ subject }) => subject.startsWith('vm/'))

  const manualFailoverCount = vms.filter(needsManualFencing).length
  const clauses = [check.summary]
  if (manualFailoverCount > 0) {
    clauses.push(`${plural(manualFailoverCount, 'VM needs', 'VMs need')} manual fencing first`)
  }

  if (exposed.some(({ reason }) => reason === 'NoControlPlane')) {
    clauses.push('but the control plane fails too, so nothing restarts until it returns')
  }

  return {
    ...check,
    summary: clauses.join('; '),
    manualFailoverCount,
    unprotectedCount: vms.length - manualFailoverCount,
    forecast: summarize(exposed),
  }
}

/** Only a first step starts from the present state, so only its result can be corrected. */
export function firstResultWithForecast(
  state: StateView,
  plane: ControlPlane,
  step: WhatIfStep,
  result: WhatIfResult,
): WhatIfResult {
  const nodes = failedNodesOf(state, step)
  if (isTooLarge(state) || nodes.length === 0) return result

  const isDown = ({ kind }: Impact): boolean => ['DataLost', 'Stops', 'Unavailable'].includes(kind)
  const exposed = exposuresBeyond(result.impacts.filter(isDown), state, plane, nodes)
  const corrections = exposed.flatMap(toImpact)
  const corrected = new Set(corrections.map(({ subject }) => subject))
  const kept = result.impacts.filter(({ subject }) => !corrected.has(subject))

  // A VM that stops does not restart elsewhere. No other move waits for a restart.
  const moves = result.moves
    .filter(({ subject }) => !(subject.startsWith('vm/') && corrected.has(subject)))
    .map((move, index) => ({ ...move, number: index + 1 }))

  const rest = { ...result, moves, moveCount: moves.length }
  return { ...withImpacts(rest, [...kept, ...corrections]), forecast: summarize(exposed) }
}

function toImpact(exposed: Exposure): readonly Impact[] {
  const { problem: reason, subject } = exposed

  // What waits for manual fencing then recovers as placement has found.
  if (needsManualFencing(exposed)) return []
  if (subject.startsWith('volume/')) return [{ subject, kind: 'Unavailable', reason }]
  return subject.startsWith('vm/') ? [{ subject, kind: 'Stops', reason }] : []
}

/** What the loss takes down besides the `known` resources, or has taken down already. */
function exposuresBeyond(
  known: readonly Impact[],
  state: StateView,
  plane: ControlPlane,
  nodes: readonly string[],
): readonly Exposure[] {
  const alreadyDown = nodes
    .filter((node) => !isOnline(state, node))
    .flatMap((node) => [...state.nodeIndex.vmsOn(node)])
    .filter((name) => isVmDown(state, state.virtualMachines.get(name)!))
    .map((name) => `vm/${name}`)

  const subjects = new Set(known.map(({ subject }) => subject))
  const loss = lossOf(
    plane,
    nodes.filter((node) => isOnline(state, node)),
  )

  const exposed = Object.values(forecastLoss(state, loss, subjects)).flat()
  return withAlreadyDown(alreadyDown, exposed).filter(({ subject }) => !subjects.has(subject))
}

function failedNodesOf(state: StateView, step: WhatIfStep): readonly string[] {
  if (step.type === 'FailNode') return [step.node]
  return step.type === 'FailDomain'
    ? nodesInDomain(state, step.domain.label, step.domain.value)
    : []
}

/**
 * The names of the nodes in a failure domain, which are those whose `label` has the value `domain`.
 * With an empty label, each node is a domain of its own.
 */
function nodesInDomain(state: StateView, label: string, domain: string): readonly string[] {
  const { fleet } = fleetView(state)
  return fleet.nodes
    .filter(({ labels, name }) => {
      const domainOfNode = label === '' ? name : (labels[label] ?? '')
      return domainOfNode === domain
    })
    .map(({ name }) => name)
}
