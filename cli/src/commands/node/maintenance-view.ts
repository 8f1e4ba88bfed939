/** Formats the plan for maintenance of several nodes: steps, blockers and duration. */
import type { MaintenanceStep } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { type Column, type Description, duration, size } from '../../output/index.ts'

/** Volumes named for one step; the rest is a number. */
const NAMED = 3

const columns: readonly Column<MaintenanceStep & { readonly number: number }>[] = [
  { title: 'STEP', cell: ({ number }) => `${number}`, right: true },
  { title: 'NODES', cell: ({ nodes }) => nodes.join(', ') },
  { title: 'COPY', cell: ({ copyBytes }) => (copyBytes ? size(copyBytes) : ''), right: true },
  { title: 'DURATION', cell: takes, right: true },
  { title: 'VOLUMES WITHOUT REDUNDANCY', cell: ({ exposedVolumes }) => named(exposedVolumes) },
]

/** Adds the steps, each node's blockers, and the total duration. */
export function describeSteps(to: Description, steps: readonly MaintenanceStep[]): void {
  to.table(
    columns,
    steps.map((step, index) => ({ ...step, number: index + 1 })),
  )

  const reasons = reasonsOf(steps)
  if (reasons.length > 0) {
    to.section('Blockers:', (inner) => {
      for (const reason of reasons) inner.line(reason)
    })
  }

  to.line(`${steps.length} ${steps.length === 1 ? 'step' : 'steps'}, ${totalOf(steps)}`)
}

/** Throws FAILED_PRECONDITION if anything blocks a node's maintenance. */
export function requireNoBlockers(steps: readonly MaintenanceStep[]): void {
  const nodes = steps.filter(({ reasons }) => reasons.length > 0).flatMap(({ nodes }) => nodes)
  if (nodes.length === 0) return

  const message = `maintenance of ${nodes.join(', ')} is blocked`
  throw new KeelsonError('FAILED_PRECONDITION', message, { reason: 'breaks-redundancy' })
}

function reasonsOf(steps: readonly MaintenanceStep[]): string[] {
  return steps.flatMap(({ nodes, reasons }) =>
    reasons.map((reason) => `${nodes.join(', ')}: ${reason}`),
  )
}

function takes({ durationMs }: MaintenanceStep): string {
  return durationMs === undefined ? '' : `~${duration(Number(durationMs))}`
}

function totalOf(steps: readonly MaintenanceStep[]): string {
  const known = steps.flatMap(({ durationMs }) => (durationMs === undefined ? [] : durationMs))
  const total = duration(Number(known.reduce((sum, ms) => sum + ms, 0n)))
  if (known.length < steps.length) return 'duration unknown: no earlier run to estimate from'
  return `about ${total}, based on recent runs`
}

function named(volumes: readonly string[]): string {
  const more = volumes.length - NAMED
  return `${volumes.slice(0, NAMED).join(', ')}${more > 0 ? ` and ${more} more` : ''}`
}
