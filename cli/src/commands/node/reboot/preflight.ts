/** Checks all nodes before a rolling reboot changes any of them. */
import { PlanMaintenanceResponse } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { type Column, describe, renderTable, type Tone, type View } from '../../../output/index.ts'
import { describeSteps } from '../maintenance-view.ts'
import { currentRebootStage, NO_ISSUED_ACTIONS, type NodeObservation } from './plan.ts'

/** The facts gathered about a node. */
export interface RebootPreflightFacts {
  readonly name: string
  readonly sight: NodeObservation
  /** Why the SSH login or the check of its next kernel failed; empty if both passed. */
  readonly hostProblem: string
  /** Why a reboot would do harm now, or what cannot leave if it is to be emptied. */
  readonly reasons: readonly string[]
}

/** One check of a node; a check that `fails` blocks the reboot of all nodes. */
export interface RebootCheck {
  readonly node: string
  readonly result: 'ok' | 'waits' | 'fails' | 'done'
  readonly text: string
  /** Whether volumes or VMs would be disrupted. */
  readonly isHarm: boolean
}

/** All checks, node by node. */
export function checkNodes(nodes: readonly RebootPreflightFacts[]): RebootCheck[] {
  const stages = nodes.map(({ sight }) => currentRebootStage(sight, NO_ISSUED_ACTIONS))
  // Moves and reboots that an earlier command began speak against others, until they are over.
  const isGoingOn = nodes.some(({ sight }, index) => sight.mark && stages[index] !== 'done')
  return nodes.flatMap(({ name: node, reasons, sight, hostProblem }, index): RebootCheck[] => {
    const check = (result: RebootCheck['result'], text: string, isHarm = false) => ({
      node,
      result,
      text,
      isHarm,
    })
    if (stages[index] === 'done') return [check('done', 'already rebooted by the previous run')]

    if (stages[index] !== 'waiting') {
      return [check('waits', 'already rebooted by the previous run, but not yet recovered')]
    }

    if (!sight.isOnline) return [check('fails', 'offline: bring it back first')]
    if (hostProblem !== '') return [check('fails', hostProblem)]
    if (reasons.length === 0) return [check('ok', 'safe to reboot')]
    return reasons.map((reason) => check(isGoingOn ? 'waits' : 'fails', reason, !isGoingOn))
  })
}

/** Raises FAILED_PRECONDITION if anything fails. */
export function requireChecksPassed(checks: readonly RebootCheck[]): void {
  const failed = checks.filter(({ result }) => result === 'fails')
  if (failed.length === 0) return

  const nodes = new Set(failed.map(({ node }) => node))
  const isHarm = failed.every((check) => check.isHarm)
  const message = `${[...nodes].join(', ')} cannot be rebooted now; nothing was done to any node`
  throw new KeelsonError('FAILED_PRECONDITION', message, {
    ...(isHarm && { reason: 'breaks-redundancy' as const }),
    details: failed.map(({ node, text }) => `${node}: ${text}`),
  })
}

/** The result of a dry run: the checks, and the reboot order if known. */
export function checksView(
  checks: readonly RebootCheck[],
  plan: PlanMaintenanceResponse | undefined,
): View {
  return {
    json: {
      checks: checks.map(({ node, result, text }) => ({ node, result, text })),
      ...(plan && (PlanMaintenanceResponse.toJSON(plan) as object)),
    },
    names: [...new Set(checks.map(({ node }) => `node/${node}`))],
    human({ headers, paint, wide }) {
      const to = describe(paint, wide)
      if (plan) describeSteps(to, plan.steps)

      to.line('Dry run: nothing was changed.')
      return `${renderTable(checkColumns, checks, { wide: false, headers, paint })}${to.text()}`
    },
  }
}

const TONES: Readonly<Record<string, Tone>> = { ok: 'good', waits: 'warning', fails: 'bad' }

export const checkColumns: readonly Column<RebootCheck>[] = [
  { title: 'NODE', cell: ({ node }) => node },
  { title: 'RESULT', cell: ({ result }) => result, tone: (text) => TONES[text] ?? 'plain' },
  { title: 'FOUND', cell: ({ text }) => text },
]
