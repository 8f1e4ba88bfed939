/** Assembles the VM driver's libvirt client, live migration, self-fencing and other components. */
import { KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import type { NodeHypervisor } from '@keelson/shared/model'
import { createIdentityStore } from '../connection/identity/index.ts'
import type { PeerCredentials } from '../connection/peers/index.ts'
import type { DriverContext } from '../reconcile/index.ts'
import { openFirmwareStateStore } from './firmware-state.ts'
import { createFreezer } from './fs-freeze.ts'
import { createHousekeeping, type VmHousekeeping } from './housekeeping.ts'
import { createHypervisorProbe } from './hypervisor.ts'
import type { InspectOptions, TrackedVm } from './inspect.ts'
import { type Libvirt, openLibvirt } from './libvirt/index.ts'
import {
  createIncomingMigrations,
  createOutgoingMigrations,
  MIGRATION_SOCKETS,
  type MigrationSockets,
  openTlsDirectory,
} from './migration/index.ts'
import { openVmSwitchPorts } from './ports.ts'
import { openVmRecordStore, type VmRecordStore } from './records.ts'
import { createRunPermissions } from './run-permission.ts'
import { createSelfFencing } from './self-fencing.ts'
import { specOf, volumesOf } from './spec.ts'
import { openVmSystem, type VmSystem } from './system.ts'

export interface VmDriverDeps {
  /** This node's name. */
  readonly node: string
  readonly runner: CommandRunner
  /** Root of the host's file system; "/" except in tests. */
  readonly sysroot: string
  readonly libvirtUri: string
  /** libvirt's VM state directory: /var/lib/libvirt. */
  readonly libvirtDirectory: string
  /** Root of libvirt's file system, for tests with a mount namespace. Default: `sysroot`. */
  readonly libvirtRoot?: string
  /** The socket of the Open vSwitch database. */
  readonly switchSocket: string
  /** Directory with a device link for each volume. */
  readonly deviceDirectory: string
  /** Directory of the agent's persistent VM records. */
  readonly notesDirectory: string
  /** Directory for runtime files, such as serial console sockets. */
  readonly runDirectory: string
  /** Directory of the certificate that identifies the node to peers; required for migration. */
  readonly identityDirectory?: string
  /** For tests: trusts the emulator to track guest writes, so emulated VMs migrate unpaused. */
  readonly isEmulatorSound?: boolean
}

/** The parts of the VM driver that perform I/O. The simulation replaces them. */
export interface VmBackends {
  readonly system: VmSystem
  readonly libvirt: Libvirt
  readonly records: VmRecordStore
  readonly sockets: MigrationSockets
  readonly probe: () => Promise<NodeHypervisor>
  /** The credentials that identify the node to its peers. */
  readonly proof: () => Promise<PeerCredentials>
}

/**
 * Opens the VM driver's I/O backends on a real node. `proof` loads the credentials with which the
 * node authenticates to its peers.
 */
export function openVmBackends(node: VmDriverDeps, context: DriverContext): VmBackends {
  const { clock, rng } = context
  const identity = node.identityDirectory && createIdentityStore(node.identityDirectory, rng)
  const libvirt = openLibvirt(node.libvirtUri, node.runDirectory, clock)

  return {
    system: openVmSystem(node),
    libvirt,
    records: openVmRecordStore(node.notesDirectory),
    sockets: MIGRATION_SOCKETS,
    probe: createHypervisorProbe(libvirt, node, context),
    async proof() {
      const credentials = identity && (await identity.load())
      if (credentials) return credentials
      throw new KeelsonError('FAILED_PRECONDITION', 'this node has not joined a cluster')
    },
  }
}

/** The libvirt client, live migration, fencing and the other parts of a node's VM support. */
export interface VmServices extends InspectOptions, VmBackends {
  readonly housekeeping: VmHousekeeping
}

/**
 * Wires up the VM driver's services on top of its I/O backends: outgoing and incoming live
 * migration (`departures` and `arrivals`), file system freezing, housekeeping and self-fencing.
 * `vms` is the driver's live map, by UID.
 */
export function createVmServices(
  node: VmDriverDeps,
  vms: ReadonlyMap<string, TrackedVm>,
  { clock, cluster, exclusive, log, rng, signal, wake }: DriverContext,
  backends: VmBackends,
): VmServices {
  const { libvirtUri, runDirectory, runner, sysroot } = node
  const common = {
    ...backends,
    clock,
    log,
    rng,
    runner,
    sysroot,
    plugs: openVmSwitchPorts(runner, node.switchSocket),
    firmware: openFirmwareStateStore(node),
    tlsDirectory: openTlsDirectory(node.libvirtRoot ?? sysroot),
    permissions: createRunPermissions(vms, cluster, clock),
    // `onNews` triggers a reconcile of a VM, and `run` runs a task under the VM's lock.
    onNews: wake,
    run: exclusive,
  }

  return {
    ...common,
    departures: createOutgoingMigrations({
      ...common,
      directory: runDirectory,
      // Only tests trust QEMU without KVM to track every guest write during a live migration.
      isEmulatorSound: node.isEmulatorSound ?? false,
      // Finds a volume of the VM that is not replicating to a Primary on the target node.
      async findApart(uid, targetNode) {
        const spec = specOf(vms.get(uid)?.desired)
        return spec && cluster?.findApart(volumesOf(spec), targetNode)
      },
    }),
    arrivals: createIncomingMigrations({
      ...common,
      libvirtUri,
      // `standings` has the local DRBD state by volume name.
      isSecondary: (volume) => cluster?.standings().get(volume)?.isSecondary === true,
      warn: (error) => log.warn({ err: error }, 'an incoming live migration failed'),
    }),
    freezer: createFreezer({ ...common, signal }),
    housekeeping: createHousekeeping(vms, common),
    selfFencing: createSelfFencing(vms, { ...common, cluster, host: backends.system.fencing }),
  }
}
