/** The mix `forecast`: asks what the loss of a node would stop, and then powers that node off. */
import { forecastLoss, lossOf } from '@keelson/coordinator/kinds'
import { storageNameOf } from '@keelson/shared/model'
import { sleep } from '@keelson/shared/runtime'
import { findDevice } from '../devices.ts'
import { anyNode, type Mix, pick, type Run } from '../overlapping/run.ts'
import { MIX_WITHOUT_RESTORES } from '../overlapping/simulate.ts'

/** Long enough for failovers, grants and rebuilds to end. */
const SETTLE_MS = 150_000
/** Longer than a node gives its peers to connect before it gets a grant. */
const ATTACH_MS = 15_000

/** The general faults leave an arbitrary layout. One more may still be active at the forecast. */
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

  const before = await workingSubjects(run)

  // The simulated coordinator runs on none of the nodes, and each node has room for all VMs.
  const node = pick(world.rng, online)
  const loss = lossOf({ coordinators: [], voters: [] }, [node])
  const { vms, volumes } = forecastLoss(state, loss, new Set())
  const reasons = new Map([...vms, ...volumes].map(({ reason, subject }) => [subject, reason]))

  world.note(`forecast for ${node}: ${JSON.stringify([...reasons])}`)
  faults.powerOff(node)
  await sleep(world.clock, SETTLE_MS)

  const after = await workingSubjects(run)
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

/** The VMs that write, and the other volumes that a client can write to on some node. */
async function workingSubjects(run: Run): Promise<string[]> {
  const usable: string[] = []
  for (const name of run.volumes) {
    if (await attachAnywhere(run, name)) usable.push(`volume/${name}`)
  }

  const writing = run.world.state()!.virtualMachines.sortedIds().filter(run.isWriting)
  return [...writing.map((name) => `vm/${name}`), ...usable]
}

/** Leaves a working attachment alone, and otherwise tries each node as a client would. */
async function attachAnywhere({ admin, world }: Run, volume: string): Promise<boolean> {
  const online = world.hosts.filter((host) => host.isConnected())

  const takesWrites = (): boolean => {
    const record = world.state()!.volumes.get(volume)
    return online.some((host) => record && findDevice(host, storageNameOf(record))?.acceptsWrites())
  }

  for (const { name: node } of online) {
    if (takesWrites()) return true

    await admin.send('DetachVolume', { volume, node: '' })
    await sleep(world.clock, ATTACH_MS)

    const refusal = await admin.send('AttachVolume', { volume, node, sharedMs: 0, force: false })
    if (!refusal) await sleep(world.clock, ATTACH_MS)
  }

  return takesWrites()
}
