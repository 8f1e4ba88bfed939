/** The mix `forecast`: asks what the loss of a node would stop, and then powers that node off. */
import { forecastLoss, lossOf } from '@keelson/coordinator/kinds'
import type { Volume } from '@keelson/shared/model'
import { sleep } from '@keelson/shared/runtime'
import { anyNode, type Mix, pick, type Run } from '../overlapping/run.ts'
import { MIX_WITHOUT_RESTORES } from '../overlapping/simulate.ts'
import { isUnavailable } from './reality.ts'

/** Long enough for failovers, grants and rebuilds to end. */
const SETTLE_MS = 150_000

/** The general faults leave an arbitrary layout. One more may still be in effect at the forecast. */
export const FORECAST_MIX: Mix = {
  drawVms: MIX_WITHOUT_RESTORES.drawVms,
  async startActors(run) {
    const { faults, world } = run
    await MIX_WITHOUT_RESTORES.startActors(run)
    faults.repair()
    await sleep(world.clock, SETTLE_MS)

    const earlier = pick(world.rng, [undefined, faults.powerOff, faults.isolate])
    if (run.destroyedNode === undefined) earlier?.(anyNode(run))
    await sleep(world.clock, SETTLE_MS)

    await checkForecast(run)
    faults.repair()
  },
}

async function checkForecast(run: Run): Promise<void> {
  const { faults, world } = run
  const state = world.state()
  const online = world.hosts.filter((host) => host.isConnected()).map(({ name }) => name)
  if (!state || online.length === 0) return

  // The simulated coordinator runs on none of the nodes, and each node has room for all VMs.
  const node = pick(world.rng, online)
  const loss = lossOf({ coordinators: [], voters: [] }, [node])
  const { vms, volumes } = forecastLoss(state, loss, new Set())
  const reasons = new Map([...vms, ...volumes].map(({ reason, subject }) => [subject, reason]))
  const before = workingSubjects(run)

  world.note(`forecast for ${node}: ${JSON.stringify([...reasons])}`)
  faults.powerOff(node)
  await sleep(world.clock, SETTLE_MS)

  const after = workingSubjects(run)
  for (const subject of before) {
    const reason = reasons.get(subject)
    if (!reason && !after.includes(subject)) {
      world.report(`false forecast: ${subject} was to survive the loss of ${node}`)
    }

    if (reason && after.includes(subject)) {
      world.report(`false forecast: ${subject} was not to survive the loss of ${node} (${reason})`)
    }
  }
}

/** The VMs that write, and the other volumes that a node could write to without saying otherwise. */
function workingSubjects(run: Run): string[] {
  const { virtualMachines, volumes } = run.world.state()!
  const usable = run.volumes
    .flatMap((name) => volumes.get(name) ?? [])
    .filter((volume) => !isUnavailable(run, volume) && !isSaidToWait(volume))

  const writing = virtualMachines.sortedIds().filter(run.isWriting)
  return [
    ...writing.map((name) => `vm/${name}`),
    ...usable.map(({ meta }) => `volume/${meta.name}`),
  ]
}

/** A move on DRBD 8.4 has taken its source down, so no client could use that. */
function isSaidToWait({ status }: Volume): boolean {
  const hasReadyReplica = status.replicas.some(({ phase }) => phase === 'Ready')
  return (
    !hasReadyReplica ||
    status.conditions.some((one) => one.type === 'Writable' && one.status === 'False')
  )
}
