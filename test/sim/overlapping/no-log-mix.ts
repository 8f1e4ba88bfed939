/**
 * An older cluster state replaces the current one amid the usual faults, and the administrator
 * accepts the differences. No data may be lost, and what the report leaves alone must work.
 */
import { updateVirtualMachineCommand } from '@keelson/coordinator/kinds'
import { contentUidOf } from '@keelson/shared/model'
import { sleep } from '@keelson/shared/runtime'
import { ACTOR } from '../admin.ts'
import { volumesOn } from '../devices.ts'
import { accept, listDifferences } from '../differences.ts'
import { finishTransfers, releaseVolumes } from './cleanup.ts'
import { endShutdown } from './faults.ts'
import { type Mix, pause, type Run, repeat } from './run.ts'
import { MIX_WITHOUT_RESTORES } from './simulate.ts'

const STEP_MS = 4_000
const RECOVERY_MS = 400_000

export const NO_LOG_MIX: Mix = {
  drawVms: MIX_WITHOUT_RESTORES.drawVms,
  async startActors(run) {
    await Promise.all([MIX_WITHOUT_RESTORES.startActors(run), restoreAndAccept(run)])
    run.faults.repair()
    await expectRecovery(run)
  },
}

async function restoreAndAccept(run: Run): Promise<void> {
  const { faults, world } = run
  await pause(run, 50_000)
  const backup = world.disk.clone()
  world.note('the cluster state is backed up')

  await pause(run, 60_000)
  if (!world.state()) return

  faults.restore(backup)
  await repeat(run, 10_000, async () => void (await accept(run)))
}

async function expectRecovery(run: Run): Promise<void> {
  const { clock, problems, report } = run.world
  let found: readonly string[] = []

  for (let elapsedMs = 0; elapsedMs < RECOVERY_MS && problems.size === 0; elapsedMs += STEP_MS) {
    await sleep(clock, STEP_MS)
    await accept(run)
    await endShutdown(run)

    await Promise.all([finishTransfers(run), releaseVolumes(run), startVms(run)])

    found = findProblems(run)
    if (found.length === 0) return
  }

  if (problems.size === 0) found.forEach(report)
}

/** The VMs whose records name data that is on all of their recorded nodes. */
function vmsWithData({ world }: Run): string[] {
  const state = world.state()

  const hasData = (name: string): boolean => {
    const volume = state!.volumes.get(name)!
    return volume.status.replicas.every(({ node, pool }) => {
      const host = world.hosts.find((one) => one.name === node)
      return host && (!pool || volumesOn(host).some(({ uid }) => uid === contentUidOf(volume)))
    })
  }

  return [...(state?.virtualMachines.values() ?? [])]
    .filter(({ meta }) => meta.deletionRequestedAt === undefined)
    .filter(({ status }) => status.disks.every(({ volume }) => hasData(volume)))
    .map(({ meta }) => meta.name)
}

async function startVms(run: Run): Promise<void> {
  for (const name of vmsWithData(run).filter((vm) => run.vms.includes(vm))) {
    if (run.world.state()?.virtualMachines.get(name)?.spec.runPolicy !== 'Halted') continue

    const update = { name, setLabels: {}, removeLabels: [], expectedResourceVersion: 0 }
    await run.admin.sendCommand((admission) =>
      updateVirtualMachineCommand(admission, ACTOR, { ...update, runPolicy: 'Always' }),
    )
  }
}

function findProblems(run: Run): string[] {
  const state = run.world.state()
  if (!state) return ['no coordinator serves']
  if (listDifferences(run)?.onHold) return ['the hold does not end']

  const unknown = run.world.hosts
    .flatMap(({ vms }) => [...vms.guests.values()])
    .filter(({ name, uid }) => state.virtualMachines.get(name)?.meta.uid !== uid)
    .map(({ name }) => `unmanaged guest: ${name} still runs`)

  // What waits for a destroyed node ends with its deletion, which comes later.
  if (run.destroyedNode) return unknown

  return [
    ...unknown,
    ...vmsWithData(run)
      .filter((name) => run.vms.includes(name) && !run.isWriting(name))
      .map((name) => `VM down: ${name} is ${state.virtualMachines.get(name)!.status.phase}`),
    ...state
      .runningOperations()
      .map(
        ({ kind, subject, waiting }) =>
          `operation hangs: ${kind} of ${subject} needs ${waiting?.reason}`,
      ),
  ]
}
