/** Periodically finds stuck DRBD resources and recovers them, with backoff. */
import { errorChain } from '@keelson/shared/errors'
import { sameData } from '@keelson/shared/model'
import { createSteadyClock, type Timer } from '@keelson/shared/runtime'
import { type DrbdContext, SETTLE_MS } from './context.ts'
import { reconnect } from './handshake.ts'
import { findHealthProblems, type HealthHistory, type HealthProblem } from './kernel/index.ts'
import { findPeer, hasDropped } from './plan.ts'
import type { ResourceRecord } from './records.ts'

const CHECK_INTERVAL_MS = 5_000

/**
 * Periodically looks for stuck DRBD resources, and applies their remedies. `runExclusive`
 * serializes that with other work on the resource. The returned function stops the loop, and waits
 * for a running recovery.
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

  /** Logs each problem that is not in backoff, and applies its remedy if it has one. */
  const checkAndRecover = async () => {
    const allRecords = records.all()
    const health = checkHealth()
    history = health.history

    for (const problem of health.problems) {
      const record = allRecords.find(({ name }) => name === problem.resource)
      const backoffKey = `${record?.uid} ${problem.remedy} ${problem.nodeId}`
      if (record === undefined || !attempts.isDue(backoffKey)) continue

      attempts.recordAttempt(backoffKey)
      warn(`volume ${record.name} ${problem.text}`)
      await runExclusive(record.uid, async () => {
        if (!problem.remedy) return

        // Check again: roles may have changed while this task was queued, and a reconnect could
        // then resync in the wrong direction.
        const persists = checkHealth().problems.some((current) => sameData(current, problem))
        if (persists) await recover(context, record, problem)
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

/**
 * Reconnects or restarts a stuck resource, and waits briefly for its connections to return. While
 * the resource is in `reconnecting`, its dropped connections are reported as Connecting, so that
 * the coordinator does not suspect a split brain.
 */
async function recover(
  context: DrbdContext,
  record: ResourceRecord,
  problem: HealthProblem,
): Promise<void> {
  const { reconnecting, watch } = context

  // Watch only the peers that the kernel lists.
  const peers = record.peers.filter(({ nodeId }) => findPeer(watch.find(record.name), nodeId))
  const isAnyPeerDropped = (): boolean =>
    peers.some(({ nodeId }) => hasDropped(watch.find(record.name), nodeId))

  // Runs between the disconnect and the reconnect. Kernel events lag, so without this wait the old
  // connection would be taken for the restored one.
  const awaitDisconnectEvent = async (): Promise<void> =>
    void (await watch.until(isAnyPeerDropped, SETTLE_MS))

  reconnecting.add(record.uid)

  try {
    await applyRemedy(context, record, problem, awaitDisconnectEvent)
    await watch.until(() => !isAnyPeerDropped(), SETTLE_MS)
  } finally {
    reconnecting.delete(record.uid)
  }

  // If DRBD has refused the new connection, no further event follows. A refresh triggers the status
  // report that shows the connection as dropped.
  if (isAnyPeerDropped()) await watch.refresh()
}

/**
 * Reconnects to one peer or, for the `restart` remedy, takes the resource down and up again.
 * `whileDisconnected` runs between the two halves. Only a restart has no `nodeId`, and needs none.
 */
async function applyRemedy(
  context: DrbdContext,
  { name, minor }: ResourceRecord,
  { remedy, nodeId = 0 }: HealthProblem,
  whileDisconnected: () => Promise<void>,
): Promise<void> {
  const { tools, files, findHolders } = context
  if (remedy === 'reconnect') return reconnect(context, name, nodeId, whileDisconnected)

  // An open device cannot be taken down. If the restart is to end the I/O errors that follow a
  // forced demotion, it is not needed then: the kernel ends them at the device's last close.
  if ((await findHolders(`/dev/drbd${minor}`)).length > 0) return

  await tools.setup(['down', name])
  await whileDisconnected()
  await tools.adm(files.pathOf(name), ['adjust', name])
}
