/** Chooses a node's system disk and installer, or says why Talos cannot be installed. Pure. */
import { refusePrecondition } from '@keelson/shared/errors'
import { formatSize, type PhysicalDisk } from '@keelson/shared/model'
import {
  chooseInstaller,
  type Installer,
  schematicOf,
  type TalosMachine,
} from '../../../talos/index.ts'
import { type InitOptions, valuesFor } from './options.ts'

const MIN_SYSTEM_DISK_BYTES = 10 * 2 ** 30

/** What a node in maintenance mode reports. */
export interface UnconfiguredNode {
  readonly host: string
  readonly machine: TalosMachine
  readonly disks: readonly PhysicalDisk[]
}

/** How Talos is installed on a node. */
export interface Installation {
  readonly disk: string
  /** The disk's size, model and content. */
  readonly description: string
  /** False if Talos is on that disk already, and so skips its installer. */
  readonly erases: boolean
  readonly installer: Installer
}

type Choices = Pick<InitOptions, 'image' | 'poolDisk' | 'systemDisk'>

/** FAILED_PRECONDITION with the remedy. */
export function planInstallation(
  node: UnconfiguredNode,
  choices: Choices,
  needsDrbd: boolean,
): Installation {
  const disk = chooseSystemDisk(node, choices)
  const erases = disk.usage !== 'OS'

  for (const { value } of valuesFor(node.host, choices.poolDisk)) {
    const pooled = findDisk(node, value)
    if (pooled === disk) {
      refusePrecondition(`${value} cannot be both the system disk and a pool disk`)
    }

    if (pooled.usage) {
      refusePrecondition(`the pool disk ${describe(pooled)} is not empty; wipe it, or omit it`)
    }
  }

  const installer = installerFor(node.machine, choices.image, needsDrbd, erases)
  return { disk: `/dev/${disk.kernelName}`, description: describe(disk), erases, installer }
}

function chooseSystemDisk(node: UnconfiguredNode, { systemDisk }: Choices): PhysicalDisk {
  const [named, ...others] = valuesFor(node.host, systemDisk)
  if (others.length > 0) refusePrecondition('--system-disk names more than one of its disks')

  const installed = node.disks.find(({ usage }) => usage === 'OS')
  if (installed && (!named || findDisk(node, named.value) === installed)) return installed

  if (installed) {
    refusePrecondition(`Talos is already on ${describe(installed)}; name that disk, or wipe it`)
  }

  // Talos does not recognize every kind of data, so no disk is safe to choose for the operator.
  if (!named) refusePrecondition(`name the disk to erase with --system-disk; ${listDisks(node)}`)

  const disk = findDisk(node, named.value)
  if (disk.readOnly || (disk.sizeBytes ?? 0) < MIN_SYSTEM_DISK_BYTES) {
    refusePrecondition(`Talos needs a writable disk of at least 10 GiB, not ${describe(disk)}`)
  }

  // The same device name can be a data disk on one of the nodes.
  if (disk.usage && !named.node) {
    refusePrecondition(
      `${describe(disk)} has data; to erase it, pass --system-disk ${node.host}=${named.value}`,
    )
  }

  return disk
}

function installerFor(
  machine: TalosMachine,
  image: Installer | undefined,
  needsDrbd: boolean,
  runsInstaller: boolean,
): Installer {
  const lacksDrbd = needsDrbd && !machine.extensions.includes('drbd')

  // The default schematic would drop the boot image's other extensions, such as a NIC's firmware.
  const canAddDrbd = runsInstaller && (image !== undefined || machine.extensions.length === 0)
  if (lacksDrbd && !canAddDrbd) {
    refusePrecondition(
      'its image lacks siderolabs/drbd; boot one from keelson talos schematic render',
    )
  }

  const schematic = lacksDrbd ? schematicOf(['siderolabs/drbd']).id : undefined
  return chooseInstaller(machine, { image, schematic, talosVersion: undefined })
}

function findDisk(node: UnconfiguredNode, path: string): PhysicalDisk {
  const disk = node.disks.find(
    ({ kernelName, links }) => path === `/dev/${kernelName}` || links.includes(path),
  )

  return disk ?? refusePrecondition(`it has no disk ${path}; ${listDisks(node)}`)
}

function listDisks({ disks }: UnconfiguredNode): string {
  return `it has ${disks.map(describe).join(', ') || 'no disks'}`
}

function describe({ kernelName, model, signature, sizeBytes = 0, usage }: PhysicalDisk): string {
  const facts = [formatSize(sizeBytes), model, signature || usage].filter(Boolean)
  return `/dev/${kernelName} (${facts.join(', ')})`
}
