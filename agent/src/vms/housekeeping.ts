/** Sets the OOM score and CPU affinity of running VMs, and watches their firmware state. */
import type { CommandRunner } from '@keelson/shared/exec'
import type { Clock, Timer } from '@keelson/shared/runtime'
import { type AffinityGuest, createCpuAffinity } from './cpu-affinity.ts'
import type { FirmwareStateStore } from './firmware-state.ts'
import type { TrackedVm } from './inspect.ts'
import { oomScoresByPriority } from './oom.ts'
import type { VmRecordStore } from './records.ts'
import { specOf } from './spec.ts'
import type { VmSystem } from './system.ts'

export interface HousekeepingOptions {
  readonly records: VmRecordStore
  readonly firmware: FirmwareStateStore
  readonly clock: Clock
  readonly runner: CommandRunner
  readonly sysroot: string
  readonly system: VmSystem
  readonly onNews: (uid: string) => void
}

/** Maintains the running VMs of a node. */
export interface VmHousekeeping {
  /** Updates OOM scores, CPU affinity and firmware polling for the VMs that are running now. */
  update(): Promise<void>
  stop(): void
}

/** TPM changes made within this time before a node failure do not reach other nodes. */
const FIRMWARE_POLL_MS = 1_000

/**
 * Creates the periodic maintenance of running VMs: it sets their OOM scores and CPU affinity, and
 * polls their TPM and UEFI files for changes. `vms` is the driver's live map, by UID.
 */
export function createHousekeeping(
  vms: ReadonlyMap<string, TrackedVm>,
  { clock, firmware, records, onNews: reconcileVm, runner, sysroot, system }: HousekeepingOptions,
): VmHousekeeping {
  /** The scores last written to the kernel, by PID. */
  let scores = new Map<number, number>()
  let timer: Timer | undefined
  let isStopped = false
  const setAffinity = createCpuAffinity(runner, sysroot)

  const runningVms = () =>
    [...vms].flatMap(([uid, { desired, item }]) => {
      const spec = specOf(desired)
      return spec && item.report?.status.state === 'Running' ? { ...spec, uid } : []
    })

  /** Sets each running QEMU's OOM score from its VM's priority. Only changed scores are written. */
  async function updateOomScores(): Promise<void> {
    const guests = runningVms()
    const scoreByPriority = oomScoresByPriority(guests.map(({ priority = 0 }) => priority))

    const nextScores = new Map<number, number>()
    for (const { priority = 0, uid } of guests) {
      const { pid } = await records.read(uid)
      if (pid !== undefined) nextScores.set(pid, scoreByPriority.get(priority)!)
    }

    for (const [pid, score] of nextScores) {
      if (scores.get(pid) !== score) await system.setOomScore(pid, score)
    }

    scores = nextScores
  }

  async function affinityOf([uid, { binding, desired }]: [
    string,
    TrackedVm,
  ]): Promise<AffinityGuest> {
    const { cpuIds = [], vcpus = 1 } = specOf(desired) ?? {}
    const { pid } = await records.read(uid)
    return { uid, pid, vcpus, cpuIds, binding }
  }

  /**
   * Polls the TPM and UEFI files of running VMs that have a firmware volume. If they have changed
   * since the last save, triggers a reconcile of the VM, which saves them.
   */
  function watchFirmware(): void {
    const vmsWithFirmware = runningVms().filter(
      ({ firmwareVolume }) => firmwareVolume !== undefined,
    )
    if (timer || isStopped || vmsWithFirmware.length === 0) return

    timer = clock.after(FIRMWARE_POLL_MS, async () => {
      for (const { uid } of vmsWithFirmware) {
        const modificationStamp = await firmware.stampOf(uid).catch(() => undefined)
        const record = await records.read(uid).catch(() => undefined)
        if (modificationStamp !== record?.firmware?.stamp) reconcileVm(uid)
      }

      timer = undefined
      watchFirmware()
    })
  }

  return {
    async update() {
      watchFirmware()
      await updateOomScores()
      await setAffinity(await Promise.all([...vms].map(affinityOf)))
    },
    stop() {
      isStopped = true
      timer?.cancel()
    },
  }
}
