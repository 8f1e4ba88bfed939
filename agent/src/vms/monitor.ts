/** Watches libvirt: whether it can run VMs, and which domains have changed. */
import { KeelsonError } from '@keelson/shared/errors'
import type { LineStream } from '@keelson/shared/exec'
import { type NodeHypervisor, sameData } from '@keelson/shared/model'
import { sleep } from '@keelson/shared/runtime'
import type { DriverContext } from '../reconcile/index.ts'
import { domainTypeOf, explainLibvirtFailure } from './hypervisor.ts'
import type { TrackedVm } from './inspect.ts'
import type { VmServices } from './services.ts'

/** The node's virtualization capabilities, as of the last scan. */
interface Hypervisor {
  isAvailable: boolean
  virtualization: 'kvm' | 'qemu'
  machineTypes: readonly string[]
  hasTpm: boolean
  /** For the coordinator; absent until the first scan has ended. */
  report?: NodeHypervisor
}

/** Wakes the VMs whose domains change. */
export interface LibvirtMonitor {
  readonly hypervisor: Readonly<Hypervisor>
  /** Lists the domains, in case an event was lost. Throws if libvirt does not respond. */
  scan(): Promise<void>
  /** Call it after the context's signal has aborted. */
  stop(): Promise<void>
}

/** How often libvirt is asked for its capabilities. */
const PROBE_MS = 60_000
/** The delay before reconnecting after libvirtd has exited. */
const RECONNECT_MS = 1_000
const NO_VIRSH = 'virsh is not installed (Debian package libvirt-clients)'

/**
 * Creates the monitor that tracks libvirt's capabilities, and triggers a reconcile (`wake`) of each
 * VM whose domain changes. It subscribes to libvirt's events when the node gets its first VM.
 */
export function createLibvirtMonitor(
  vms: ReadonlyMap<string, TrackedVm>,
  {
    arrivals: incomingMigrations,
    departures: outgoingMigrations,
    libvirt,
    probe,
    system,
  }: VmServices,
  { clock, log, signal, wake }: DriverContext,
): LibvirtMonitor {
  const hypervisor: Hypervisor = {
    isAvailable: false,
    virtualization: 'qemu',
    machineTypes: [],
    hasTpm: false,
  }

  let probedAt = 0
  let listening: Promise<void> | undefined
  let events: LineStream | undefined

  /**
   * Triggers a reconcile of each VM that libvirt reports an event for, until the agent stops.
   * Reconnects whenever the event stream ends.
   */
  async function listen(): Promise<void> {
    while (!signal.aborted) {
      events = await libvirt.watchEvents((uid) => {
        // Ignore events during a live migration's transfer: inspecting the VM would wait for the
        // migration, and prolong the guest's downtime.
        if (!incomingMigrations.isTransferring(uid) && !outgoingMigrations.isTransferring(uid)) {
          wake(uid)
        }
      })

      // If the agent began to stop while the stream was opening, `stop` has missed this stream.
      if (signal.aborted) events.stop()

      const endReason = await events.ended
      log.debug({ err: endReason }, 'the libvirt event stream has ended')
      await sleep(clock, RECONNECT_MS, signal)

      // Force a new probe, because a restarted libvirtd may use another QEMU, and a rescan, because
      // events were lost in between.
      probedAt = 0
      wake()
    }
  }

  /**
   * Starts the event listener if needed, refreshes the hypervisor's capabilities when due, and
   * triggers a reconcile of each VM whose power state has changed since the last scan.
   */
  async function scan(): Promise<void> {
    if (!(await system.hasTool('virsh'))) throw new KeelsonError('FAILED_PRECONDITION', NO_VIRSH)

    if (vms.size > 0) {
      // If the listener fails, the next scan starts another.
      listening ??= listen().catch(() => {
        listening = undefined
      })
    }

    if (!hypervisor.isAvailable || clock.now() - probedAt >= PROBE_MS) {
      const report = await probe()
      hypervisor.virtualization = domainTypeOf(report)
      hypervisor.machineTypes = await libvirt.machineTypes(signal)
      hypervisor.hasTpm = await system.hasTool('swtpm_setup')
      hypervisor.report = report
      hypervisor.isAvailable = true
      probedAt = clock.now()
    }

    if (vms.size === 0) return

    const states = await libvirt.states(signal)
    for (const [uid, vm] of vms) {
      if (!sameData(vm.power, states.get(uid))) wake(uid)

      vm.power = states.get(uid)
    }
  }

  return {
    hypervisor,
    scan: () =>
      scan().catch(async (error: unknown) => {
        const problem = await explainLibvirtFailure(error)
        // Keep the last CPU data, so that a libvirtd restart does not affect migration checks.
        const { cpuFeatures = [], cpuModels = [] } = hypervisor.report ?? {}
        hypervisor.report = { accelerator: '', problem, cpuModels, cpuFeatures }
        hypervisor.isAvailable = false
        throw error
      }),
    async stop() {
      events?.stop()
      await listening
    },
  }
}
