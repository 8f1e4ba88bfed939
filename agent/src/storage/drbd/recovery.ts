/** Looks after the resources of a host and helps those that are stuck, less and less often. */
import { errorChain } from '@keelson/shared/errors'
import { createSteadyClock, type Timer } from '@keelson/shared/runtime'
import type { DrbdContext } from './context.ts'
import { findHealthProblems, type HealthHistory, type HealthProblem } from './kernel/index.ts'
import type { ResourceRecord } from './records.ts'

const LOOK_MS = 30_000

/**
 * Begins to look; the returned function ends it, and waits for help that is under way. Helping
 * waits for other work on a resource.
 */
export function takeCare(
  context: DrbdContext,
  run: (uid: string, task: () => Promise<void>) => Promise<void>,
): () => Promise<void> {
  const { records, watch, attempts, warn } = context
  const clock = createSteadyClock(context.clock)
  let history: HealthHistory = new Map()
  let timer: Timer
  let looking: Promise<void> | undefined
  let ended = false
  const look = async () => {
    const all = records.all()
    const resources = all.map(({ name }) => watch.find(name)).filter((found) => found !== undefined)
    const found = findHealthProblems(resources, history, clock.now())
    history = found.history
    for (const problem of found.problems) {
      const record = all.find(({ name }) => name === problem.resource)
      const key = `${record?.uid} ${problem.remedy} ${problem.nodeId}`
      if (record === undefined || !attempts.isDue(key)) continue
      attempts.note(key)
      warn(`volume ${record.name} ${problem.text}`)
      await run(record.uid, () => help(context, record, problem))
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
  { tools, files, findHolders, profile }: DrbdContext,
  { name, minor }: ResourceRecord,
  { remedy, nodeId }: HealthProblem,
): Promise<void> {
  const adm = (command: string) => tools.adm(files.pathOf(name), [command, name])
  if (remedy === 'restart') {
    // The kernel ends the forced errors when the last holder closes the device.
    if ((await findHolders(`/dev/drbd${minor}`)).length > 0) return
    await tools.setup(['down', name])
    await adm('adjust')
  }
  if (remedy !== 'reconnect') return
  if (profile.kind !== 'Full') {
    await adm('disconnect')
    await adm('connect')
    return
  }
  // Only this connection, to keep quorum. A stuck peer may not answer a graceful disconnect.
  await tools.setup(['disconnect', name, String(nodeId), '--force=yes'])
  await tools.setup(['connect', name, String(nodeId)])
}
