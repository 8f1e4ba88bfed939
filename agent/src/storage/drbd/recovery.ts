/** Periodically finds stuck DRBD resources and recovers them, with backoff. */
import { errorChain } from '@keelson/shared/errors'
import { sameData } from '@keelson/shared/model'
import { createSteadyClock, type Timer } from '@keelson/shared/runtime'
import type { DrbdContext } from './context.ts'
import { reconnect } from './handshake.ts'
import { findHealthProblems, type HealthHistory, type HealthProblem } from './kernel/index.ts'
import type { ResourceRecord } from './records.ts'

const LOOK_MS = 30_000

/**
 * Starts the checks. The returned function stops them and waits for a running recovery. A recovery
 * waits for other work on its resource.
 */
export function startRecoveryLoop(
  context: DrbdContext,
  run: (uid: string, task: () => Promise<void>) => Promise<void>,
): () => Promise<void> {
  const { records, watch, attempts, warn } = context
  const clock = createSteadyClock(context.clock)
  let history: HealthHistory = new Map()
  let timer: Timer
  let looking: Promise<void> | undefined
  let ended = false
  const check = (): ReturnType<typeof findHealthProblems> => {
    const resources = records.all().flatMap(({ name }) => watch.find(name) ?? [])
    return findHealthProblems(resources, history, clock.now())
  }
  const look = async () => {
    const all = records.all()
    const found = check()
    history = found.history
    for (const problem of found.problems) {
      const record = all.find(({ name }) => name === problem.resource)
      const key = `${record?.uid} ${problem.remedy} ${problem.nodeId}`
      if (record === undefined || !attempts.isDue(key)) continue
      attempts.note(key)
      warn(`volume ${record.name} ${problem.text}`)
      await run(record.uid, async () => {
        // Roles may have changed while this waited, and with them the direction of a resync.
        if (check().problems.some((one) => sameData(one, problem)))
          await help(context, record, problem)
      })
    }
  }
  const next = () => {
    timer = clock.after(LOOK_MS, () => {
      looking = look()
        .catch((error) => warn(`could not recover a stuck volume: ${errorChain(error)}`))
        .finally(() => void (ended || next()))
    })
  }
  next()
  return async () => {
    ended = true
    timer.cancel()
    await looking
  }
}

async function help(
  context: DrbdContext,
  { name, minor }: ResourceRecord,
  { remedy, nodeId = 0 }: HealthProblem,
): Promise<void> {
  const { tools, files, findHolders } = context
  if (remedy === 'restart') {
    // The kernel ends the forced errors when the last holder closes the device.
    if ((await findHolders(`/dev/drbd${minor}`)).length > 0) return
    await tools.setup(['down', name])
    await tools.adm(files.pathOf(name), ['adjust', name])
  }
  if (remedy === 'reconnect') await reconnect(context, name, nodeId)
}
