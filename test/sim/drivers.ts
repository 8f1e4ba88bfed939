/** The drivers of a simulated node that move data, and its spare disk. */
import type { CreateDriver } from '@keelson/agent/reconcile'
import type { DiskTools } from '@keelson/agent/storage/volumes'
import { errorChain } from '@keelson/shared/errors'
import type { DesiredItem, HardwareInventory, PhysicalDisk } from '@keelson/shared/model'
import { decodeItem, type ItemReport } from '@keelson/shared/node-items'
import { simulateBackups } from '../../agent/src/storage/backups/simulated.ts'
import { simulateImages } from '../../agent/src/storage/images/simulated.ts'
import {
  copyBlocks,
  type Device,
  type DeviceHost,
  findDevice,
  localDevice,
  volumesOn,
} from './devices.ts'
import type { Journal } from './journal.ts'

const POLL_MS = 1_000

/** Only volume copies carry data. Images, backups, imports and exports merely report. */
export function dataDrivers(host: DeviceHost, journal: Journal): CreateDriver[] {
  return [simulateImages, simulateBackups, acceptStreams, copyVolumes(host, journal)]
}

const acceptStreams: CreateDriver = () => ({
  mode: 'Batch',
  name: 'imports and exports',
  kinds: ['volumeImport', 'volumeExport'],
  capabilities: () => ['volumeImport', 'volumeExport'],
  report: ({ intent }) => reportOf(intent === 'Absent' ? 'Absent' : 'Ready'),
})

function copyVolumes(host: DeviceHost, journal: Journal): CreateDriver {
  return ({ clock, cluster, storage }) => {
    const reports = new Map<string, ItemReport<'volumeCopy'>>()

    function deviceOf(uid: string): Device | undefined {
      if (!storage?.writableDevice(uid)) return undefined

      const resource = host.replicated.list().find((one) => one.uid === uid)
      const volume = volumesOn(host).find((one) => one.uid === uid)
      return resource ? findDevice(host, resource.name) : volume && localDevice(host, volume)
    }

    function startCopy({ spec, uid }: DesiredItem): void {
      const { sourceUid, targetUid } = decodeItem('volumeCopy', 'spec', spec)
      const [source, target] = [deviceOf(sourceUid), deviceOf(targetUid)]
      if (!source || !target || !cluster?.isCoordinatorConnected()) return

      journal.recordCopy(source, target)
      reports.set(uid, reportOf('Pending'))
      copyBlocks(source, target).then(
        () => reports.set(uid, reportOf('Ready')),
        (error) => reports.set(uid, reportOf('Failed', errorChain(error))),
      )
    }

    return {
      mode: 'Item',
      kind: 'volumeCopy',
      capabilities: () => ['volumeCopy'],
      async plan(item) {
        if (item.intent === 'Absent') {
          reports.delete(item.uid)
          return { report: reportOf('Absent') }
        }

        if (!reports.has(item.uid)) startCopy(item)

        const report = reports.get(item.uid) ?? reportOf('Pending')
        return { report, nextAt: clock.now() + POLL_MS }
      },
      perform: async () => undefined,
    }
  }
}

function reportOf(
  phase: ItemReport<'volumeCopy'>['phase'],
  message = '',
): ItemReport<'volumeCopy'> {
  return { phase, message, status: {} }
}

/** The inventory of a node with one disk, "sdb", that belongs to no pool. */
export function spareDiskInventory(node: string): HardwareInventory {
  const disk: PhysicalDisk = {
    uid: `spare-${node}`,
    identity: 'SERIAL',
    kernelName: 'sdb',
    model: 'Disk',
    serial: node,
    sizeBytes: 2 ** 40,
    usage: 'FOREIGN',
    signature: 'ext4',
    paths: [],
    links: [],
    partitions: [],
    holders: [],
  }

  const meta = {
    name: 'disks',
    sha256: node,
    status: 'OK',
    gaps: [],
    collectMs: 1,
    collectedAt: 0,
  } as const

  return { node, collectedAt: 0, sections: [{ name: 'disks', meta, facts: { disks: [disk] } }] }
}

/** The spare disk has no content, so wiping it changes nothing. */
export const SPARE_DISK_TOOLS: DiskTools = {
  findLed: async (uid) => uid,
  setLed: async () => undefined,
  wipe: async () => undefined,
  taskStore: {
    list: async () => [],
    read: async () => undefined,
    write: async () => undefined,
    forget: async () => undefined,
  },
}
