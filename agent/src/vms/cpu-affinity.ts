/**
 * Keeps VMs with shared CPUs off the dedicated CPUs of others, and on their own NUMA nodes. This is
 * set on QEMU's threads: a CPU set in the domain XML would migrate to nodes with other CPUs.
 */
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { CommandRunner } from '@keelson/shared/exec'
import { parseCpuList } from '@keelson/shared/hardware'
import type { VmBinding } from '@keelson/shared/node-items'
import { isVmProcess } from './process.ts'

/** A VM on this node. */
export interface AffinityGuest {
  readonly uid: string
  /** The PID of QEMU; undefined unless the VM has been started. */
  readonly pid: number | undefined
  readonly vcpus: number
  /** The dedicated CPUs of its spec. */
  readonly cpuIds: readonly number[]
  readonly binding: VmBinding | undefined
}

/**
 * Returns a function that sets the CPU affinity of all VMs that libvirt does not pin itself. VMs
 * without dedicated CPUs are confined to the shared CPUs, which are the online CPUs that are
 * neither isolated nor dedicated to any VM.
 */
export function createCpuAffinity(
  runner: CommandRunner,
  sysroot: string,
): (guests: readonly AffinityGuest[]) => Promise<void> {
  let wasRestricted = false
  const readOrEmpty = (path: string): Promise<string> =>
    readFile(join(sysroot, path), 'utf8').catch(() => '')

  const readCpus = async (path: string): Promise<readonly number[]> =>
    parseCpuList(await readOrEmpty(`sys/devices/system/${path}`))

  /**
   * Uses taskset to confine each thread of the VM's QEMU to the dedicated CPUs in its spec, or to
   * `sharedCpus` if it has none. Among those, CPUs on the VM's NUMA nodes are preferred.
   */
  async function setGuestAffinity(
    guest: AffinityGuest,
    sharedCpus: readonly number[],
  ): Promise<void> {
    const { binding, cpuIds, pid, uid, vcpus } = guest

    // Skip a VM that is not running, or whose domain XML already pins it to CPUs.
    if (!pid || binding?.cpuIds.length || !(await isVmProcess(uid, pid, sysroot))) return

    const cpusByNumaNode = await Promise.all(
      (binding?.numaNodes ?? []).map((id) => readCpus(`node/node${id}/cpulist`)),
    )

    const usable = cpuIds.length > 0 ? cpuIds.toSorted((a, b) => a - b) : sharedCpus
    for (const thread of await readdir(join(sysroot, `proc/${pid}/task`)).catch(() => [])) {
      const status = await readOrEmpty(`proc/${pid}/task/${thread}/status`)
      const currentCpus = parseCpuList(/^Cpus_allowed_list:\s*(\S+)/m.exec(status)?.[1] ?? '')

      // QEMU names its vCPU threads "CPU <index>/…". For any other thread the position is NaN.
      const vcpuIndex = /^Name:\s*CPU (\d+)\//m.exec(status)?.[1]
      const vcpuPosition = Number(vcpuIndex) / vcpus
      const wantedCpuList = threadCpus(usable, cpusByNumaNode, vcpuPosition).join()
      const hasNoUsableCpu = wantedCpuList === ''
      if (hasNoUsableCpu || wantedCpuList === currentCpus.join()) continue

      const args = ['--pid', '--cpu-list', wantedCpuList, thread]

      // Exit code 1 is accepted because a worker thread may have exited meanwhile.
      await runner.run({ file: 'taskset', args, timeoutMs: 5_000, acceptExitCodes: [0, 1] })
    }
  }

  return async (guests) => {
    // Count both the CPUs in each VM's spec and those that its domain is pinned to now (`binding`).
    const dedicated = guests.flatMap(({ binding, cpuIds }) => cpuIds.concat(binding?.cpuIds ?? []))
    const isRestricted =
      dedicated.length > 0 || guests.some(({ binding }) => binding?.numaNodes.length)

    // After the last restriction has gone, one more pass is needed to widen the affinities again.
    if (!isRestricted && !wasRestricted) return

    const excluded = new Set(dedicated.concat(await readCpus('cpu/isolated')))
    const sharedCpus = (await readCpus('cpu/online')).filter((id) => !excluded.has(id))

    for (const guest of guests) await setGuestAffinity(guest, sharedCpus)
    wasRestricted = isRestricted
  }
}

/**
 * Chooses the host CPUs for one QEMU thread: those of `usable` that are on the thread's NUMA node,
 * or all of `usable` if there are none.
 *
 * A VM's vCPUs are spread evenly over its NUMA nodes, so `position` (the vCPU's index divided by
 * the number of vCPUs) selects the NUMA node. It is NaN for a thread that is not a vCPU, which may
 * use all of the VM's NUMA nodes.
 */
export function threadCpus(
  usable: readonly number[],
  cpusByNumaNode: readonly (readonly number[])[],
  position: number,
): readonly number[] {
  // Example: with 8 vCPUs on 2 NUMA nodes, vCPU 6 has position 0.75, and gets NUMA node 1.
  const numaIndex = Math.floor(position * cpusByNumaNode.length)
  const cpusOfOwnNumaNode = Number.isNaN(position) ? undefined : cpusByNumaNode[numaIndex]
  const numaCpus = cpusOfOwnNumaNode ?? cpusByNumaNode.flat()

  const local = usable.filter((id) => numaCpus.includes(id))
  return local.length > 0 ? local : usable
}
