/** Reads the resource usage of all VMs with one libvirt call. */
import { KeelsonError } from '@keelson/shared/errors'
import { findTool } from '@keelson/shared/exec'
import type { MachineReading, MachineReadings } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import { compact, type VmUsageSource } from '../hardware/index.ts'
import { openVirsh, readStats } from './libvirt/index.ts'

const PERIOD_MS = 15_000
const TIMEOUT_MS = 10_000
const GROUPS = ['--state', '--cpu-total', '--balloon', '--block', '--interface']
/** With --nowait, one busy VM does not delay the metrics of the others. */
const COMMAND = ['domstats', '--raw', '--nowait', ...GROUPS]
/** Keelson's domains are named by the VM's UID. */
const UID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/
/** The number of libvirt's state "running". */
const RUNNING = '1'
/** Maximum number of unmanaged VMs listed by name. */
const MAX_UNMANAGED_NAMES = 20
const MAX_NAME_LENGTH = 63
const KIB = 1_024

/**
 * Creates a periodic probe that reads all VMs' resource usage from the libvirt at `uri`. `current`
 * returns the latest readings, and `problem` the error if the latest attempt failed.
 */
export function createVmUsageSource(uri: string, clock: Clock): VmUsageSource {
  const virsh = openVirsh(uri, clock)
  let latest: MachineReadings | undefined
  let problem: string | undefined
  return {
    probe: {
      name: 'VM usage',
      periodMs: PERIOD_MS,
      // The probe supplies no section of the node's inventory.
      tells: [],
      close: virsh.close,
      async ask(signal) {
        latest = undefined
        problem = undefined
        if ((await findTool('virsh')) === undefined) return

        try {
          const text = await virsh.run([COMMAND], TIMEOUT_MS, signal)
          latest = { collectedAt: clock.now(), ...parseVmUsage(text) }
        } catch (error) {
          signal?.throwIfAborted()
          problem = KeelsonError.from(error).message
        }
      },
    },
    current: () => latest,
    problem: () => problem,
  }
}

/** The usage of running VMs, from the output of `domstats --raw`. */
export function parseVmUsage(text: string): Omit<MachineReadings, 'collectedAt'> {
  const running = [...readStats(text)].filter(([, stats]) => stats.get('state.state') === RUNNING)

  // Keelson names each domain after its VM's UID. Other domains are only listed by name.
  const managed = running.filter(([name]) => UID.test(name))
  const unmanaged = running
    .filter(([name]) => !UID.test(name))
    .map(([name]) => name.slice(0, MAX_NAME_LENGTH))

  return {
    machines: managed.map(([uid, stats]) => readVm(uid, stats)),
    ...(unmanaged.length > 0 && {
      foreignMachines: unmanaged.slice(0, MAX_UNMANAGED_NAMES).join(', '),
    }),
  }
}

/** Converts one VM's `virsh domstats` values to its CPU, memory, disk and network usage. */
function readVm(uid: string, stats: ReadonlyMap<string, string>): MachineReading {
  const stat = (key: string) => Number(stats.get(key) ?? 0)

  /** Sums a counter over all disks or all interfaces. */
  const sum = (kind: string, field: string) => {
    let total = 0
    for (let index = 0; index < stat(`${kind}.count`); index++) {
      total += stat(`${kind}.${index}.${field}`)
    }

    // The coordinator ends the agent's session if a heartbeat has an integer of more than 53 bits.
    // So wrap around, which looks like the counter's reset at a VM restart.
    return total % 2 ** 53
  }

  // "available" is the guest's total memory. "usable" includes caches, so they count as free.
  const hasGuestStats = stats.has('balloon.available') && stats.has('balloon.usable')
  const usedKib = stat('balloon.available') - stat('balloon.usable')
  return compact({
    uid,
    cpuSeconds: stat('cpu.time') / 1e9,
    memoryBytes: stat('balloon.rss') * KIB,
    guestMemoryBytes: hasGuestStats ? usedKib * KIB : undefined,
    diskReadBytes: sum('block', 'rd.bytes'),
    diskWrittenBytes: sum('block', 'wr.bytes'),
    diskReads: sum('block', 'rd.reqs'),
    diskWrites: sum('block', 'wr.reqs'),
    receivedBytes: sum('net', 'rx.bytes'),
    sentBytes: sum('net', 'tx.bytes'),
  })
}
