/** Checks nodes and reboots them in turn, for `node reboot` and the Talos commands. */
import { NodeServiceService, type PlanMaintenanceResponse } from '@keelson/shared/api'
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import type { Session } from '../../../verb/index.ts'
import { findNode } from '../agent-health.ts'
import { createFleet, type FleetOptions } from './fleet.ts'
import type { NodeRebootProgress } from './node-progress.ts'
import { currentRebootStage, NO_ISSUED_ACTIONS } from './plan.ts'
import { checkNodes, type RebootCheck, type RebootPreflightFacts } from './preflight.ts'
import { type Fleet, rebootAll } from './run.ts'
import { describeRest } from './texts.ts'

/** Servers test their memory before they boot. */
export const REBOOT_PATIENCE_MS = 600_000

/** Reaches the nodes' operating system: over SSH, or through the Talos API. */
export interface Rebooter extends Pick<FleetOptions, 'restart' | 'pending'> {
  /** Why the node with this boot ID cannot be rebooted; empty if it can. */
  check(node: string, bootId: string): Promise<string>
}

/** The flags of `node reboot`. */
export interface RollingOptions {
  readonly drain: boolean
  readonly rolling: boolean
  readonly maxUnavailable?: number | undefined
}

/** A rolling reboot that has changed nothing yet. */
export interface RollingReboot {
  readonly checks: readonly RebootCheck[]
  plan(): Promise<PlanMaintenanceResponse | undefined>
  /** The nodes in `again` reboot even if an interrupted run has rebooted them. */
  run(again?: readonly string[]): Promise<void>
}

/** Checks all nodes. */
export async function prepareRollingReboot(
  session: Session,
  names: readonly string[],
  rebooter: Rebooter,
  flags: RollingOptions,
): Promise<RollingReboot> {
  const { drain, maxUnavailable = 1, rolling } = flags
  const { progress, terminal } = session
  const { clock, signal } = terminal
  const client = await session.client()
  const moveVms = rolling && !drain
  const fleet = createFleet({ ...rebooter, client, clock, isDraining: drain, moveVms })
  return {
    checks: checkNodes(await lookAtAll(session, names, fleet, rebooter, flags)),
    async plan() {
      if (drain) return undefined

      const request = { names: [...names], labelSelector: '', drain, maxUnavailable, moveVms }
      return client.call(NodeServiceService.planMaintenance, request)
    },
    async run(again = []) {
      for (const name of again) await fleet.repeat(name)
      const patienceMs = session.givenTimeoutMs ?? REBOOT_PATIENCE_MS
      const options = { maxUnavailable, patienceMs, clock, signal, progress }
      refuseUnfinished(session, await rebootAll(names, fleet, options))
      await fleet.forget(names)
    },
  }
}

/** Sequential, because the user may be prompted for each host key. */
async function lookAtAll(
  session: Session,
  names: readonly string[],
  fleet: Fleet,
  rebooter: Rebooter,
  flags: RollingOptions,
): Promise<readonly RebootPreflightFacts[]> {
  const client = await session.client()
  const found: RebootPreflightFacts[] = []
  for (const name of names) {
    session.progress.show(`checking node/${name}, ${found.length + 1} of ${names.length}`)
    const sight = await fleet.look(name)

    // The other nodes are already in progress, or unreachable.
    const isNext = sight.isOnline && currentRebootStage(sight, NO_ISSUED_ACTIONS) === 'waiting'
    const hostProblem = isNext ? await rebooter.check(name, sight.bootId).catch(errorChain) : ''
    session.terminal.signal.throwIfAborted()

    let reasons: readonly string[] = []
    if (isNext && flags.drain) {
      const request = { name, concurrency: 0, dryRun: true }
      const { blockers } = await client.call(NodeServiceService.drainNode, request)
      reasons = blockers.map(({ reason, subject }) => `${subject} cannot be moved: ${reason}`)
    } else if (isNext) {
      const moveVms = flags.rolling && (await findNode(client, name))?.spec?.schedulable
      reasons = (await client.call(NodeServiceService.checkReboot, { name, moveVms })).reasons
    }

    found.push({ name, sight, hostProblem, reasons })
  }

  session.progress.clear()
  return found
}

/** Throws the first failure with each node's progress; after Ctrl-C, prints the progress first. */
function refuseUnfinished(
  { progress, terminal }: Session,
  runs: readonly NodeRebootProgress[],
): void {
  const rest = describeRest(runs)
  if (terminal.signal.aborted) {
    for (const line of rest) progress.warn(line)
  }

  terminal.signal.throwIfAborted()

  const failure = runs.find((run) => run.failure)?.failure
  if (!failure) return

  const { code, details, message, reason } = failure
  throw new KeelsonError(code, message, {
    cause: failure.cause,
    details: [...details, ...rest],
    ...(reason && { reason }),
  })
}
