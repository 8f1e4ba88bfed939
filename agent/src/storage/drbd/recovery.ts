/** Periodically finds stuck DRBD resources and recovers them, with backoff. */
import { errorChain } from '@keelson/shared/errors'
import { sameData } from '@keelson/shared/model'
import { createSteadyClock, type Timer } from '@keelson/shared/runtime'
import { type DrbdContext, SETTLE_MS } from './context.ts'
import { reconnect } from './handshake.ts'
import { findHealthProblems, type HealthHistory, type HealthProblem } from './kernel/index.ts'
import { hasDropped } from './plan.ts'
import type { ResourceRecord } from './records.ts'

const CHECK_INTERVAL_MS = 30_000

/**
 * Starts the checks. The returned function stops them and waits for a running recovery. A recovery
 * waits for other work on its resource.
 */
export function startRecoveryLoop(
  context: DrbdContext,
  runExclusive: (uid: string, task: () => Promise<void>) => Promise<void>,
): () => Promise<void> {
  const { records, watch, attempts, warn } = context
  const clock = createSteadyClock(context.clock)
  let history: HealthHistory = new Map()
  let timer: Timer
  let runningCheck: Promise<void> | undefined
  let isStopped = false

  const checkHealth = (): ReturnType<typeof findHealthProblems> => {
    const resources = records.all().flatMap(({ name }) => watch.find(name) ?? [])
    return findHealthProblems(resources, history, clock.now())
  }

  const checkAndRecover = async () => {
    const allRecords = records.all()
    const health = checkHealth()
    history = health.history

    for (const problem of health.problems) {
      const record = allRecords.find(({ name }) => name === problem.resource)
      const key = `${record?.uid} ${problem.remedy} ${problem.nodeId}`
      if (record === undefined || !attempts.isDue(key)) continue

      attempts.recordAttempt(key)
      warn(`volume ${record.name} ${problem.text}`)
      await runExclusive(record.uid, async () => {
        if (!problem.remedy) return

        // Roles may have changed while this waited, and with them the direction of a resync.
        const persists = checkHealth().problems.some((current) => sameData(current, problem))
        if (!persists) return

        await recover(context, record, problem)
      })
    }
  }

  const scheduleCheck = () => {
    timer = clock.after(CHECK_INTERVAL_MS, () => {
      runningCheck = checkAndRecover()
        .catch((error) => warn(`could not recover a stuck volume: ${errorChain(error)}`))
        .finally(() => {
          if (!isStopped) scheduleCheck()
        })
    })
  }

  scheduleCheck()

  return async () => {
    isStopped = true
    timer.cancel()
    await runningCheck
  }
}

/** Applies a remedy. The connections that it drops are reported as Connecting meanwhile. */
async function recover(
  context: DrbdContext,
  record: ResourceRecord,
  problem: HealthProblem,
): Promise<void> {
  const { reconnecting, watch } = context
  const isDropped = (): boolean =>
    record.peers.some(({ nodeId }) => hasDropped(watch.find(record.name), nodeId))

  // Without this wait, the old connection would pass for the new one.
  const awaitDrop = async (): Promise<void> => void (await watch.until(isDropped, SETTLE_MS))

  reconnecting.add(record.uid)

  try {
    await applyRemedy(context, record, problem, awaitDrop)
    await watch.until(() => !isDropped(), SETTLE_MS)
  } finally {
    reconnecting.delete(record.uid)
  }

  // DRBD has refused the new connection, and no further event would get that reported.
  if (isDropped()) await watch.refresh()
}

async function applyRemedy(
  context: DrbdContext,
  { name, minor }: ResourceRecord,
  { remedy, nodeId = 0 }: HealthProblem,
  whileDisconnected: () => Promise<void>,
): Promise<void> {
  const { tools, files, findHolders } = context
  if (remedy === 'reconnect') return reconnect(context, name, nodeId, whileDisconnected)

  // The kernel ends the forced errors when the last holder closes the device.
  if ((await findHolders(`/dev/drbd${minor}`)).length > 0) return

  await tools.setup(['down', name])
  await whileDisconnected()
  await tools.adm(files.pathOf(name), ['adjust', name])
}
