/** Opens a disk of a vSphere VM: by ranges of its file if that works, or else by an export. */
import { KeelsonError } from '@keelson/shared/errors'
import type { XmlElement } from '@rgrove/parse-xml'
import { wholeMib } from '../../spec.ts'
import type { DiskReader } from '../segments.ts'
import { all, type ObjectRef, refOf, textAt, typeOf } from './elements.ts'
import { openExport } from './export.ts'
import { type FlatFile, flatFileUrl, probeFlatFile, readFlatFile } from './flat-file.ts'
import type { Properties, VsphereSession } from './session.ts'
import { controllerOf, devicesOf } from './vm.ts'

/** The disk to open. */
export interface DiskAddress {
  readonly vm: ObjectRef
  readonly key: string
  /** All folders, datacenters and datastores, with their names and parents. */
  readonly inventory: readonly Properties[]
}

const POWER_ON_EVENTS = [
  'VmPoweredOnEvent',
  'DrsVmPoweredOnEvent',
  'VmRestartedOnAlternateHostEvent',
]

/** No file is touched before the first read or version, because a running VM has locked them. */
export async function openVsphereDisk(
  session: VsphereSession,
  { inventory, key, vm }: DiskAddress,
  cleanup: AsyncDisposableStack,
): Promise<DiskReader> {
  const facts = await session.retrying(() => session.read(vm, 'config', 'layoutEx'))
  const config = facts.get('config')!
  const disk = devicesOf(config).find((device) => textAt(device, 'key') === key)
  if (!disk) throw new KeelsonError('ABORTED', 'a disk has been removed from the source VM')

  const [backing] = all(disk, 'backing')
  const capacityBytes =
    Number(textAt(disk, 'capacityInBytes')) || 1024 * Number(textAt(disk, 'capacityInKB'))

  // A disk with a parent is a snapshot's delta, and one with an object ID is on vSAN or a vVol.
  const isFlat =
    typeOf(backing) === 'VirtualDiskFlatVer2BackingInfo' &&
    all(backing, 'parent').length === 0 &&
    textAt(backing, 'backingObjectId') === ''

  const descriptor = textAt(backing, 'fileName')
  const url = flatFileUrl(session.origin, descriptor, textAt(backing, 'datastore'), inventory)
  const file: FlatFile = { url, capacityBytes }

  const controller = controllerOf(config, disk)
  const keySuffix = `/${typeOf(controller)}${textAt(controller, 'busNumber')}:${textAt(disk, 'unitNumber')}`
  const exported = cleanup.use(openExport(session, { vm, keySuffix, capacityBytes }))

  const modifiedAt = async (): Promise<string | undefined> =>
    isFlat ? probeFlatFile(session, file) : undefined

  let hasRanges: Promise<boolean> | undefined

  return {
    sizeBytes: wholeMib(capacityBytes),
    transferBytes: async () =>
      isFlat ? capacityBytes : Math.min(capacityBytes, usedBytes(facts.get('layoutEx'), key)),
    async read(segment) {
      hasRanges ??= modifiedAt().then((time) => time !== undefined)
      return (await hasRanges) ? readFlatFile(session, file, segment) : exported.read(segment)
    },
    async version() {
      const ofVm = await session.retrying(() => versionOf(session, vm))
      return JSON.stringify([ofVm, descriptor, await modifiedAt()])
    },
  }
}

/** The size of the disk's files, with those of its snapshots; infinite if vSphere does not say. */
function usedBytes(layout: XmlElement | undefined, key: string): number {
  const disk = all(layout, 'disk').find((one) => textAt(one, 'key') === key)
  const fileKeys = all(disk, 'chain.fileKey').map(({ text }) => text)
  const files = all(layout, 'file').filter((file) => fileKeys.includes(textAt(file, 'key')))
  return files.reduce((sum, file) => sum + Number(textAt(file, 'size')), 0) || Infinity
}

/** Changes when the VM is reconfigured, reverted to a snapshot or started, however briefly. */
async function versionOf(session: VsphereSession, vm: ObjectRef): Promise<string> {
  const values = await session.read(vm, 'config.changeVersion', 'runtime.powerState')

  const filter = { entity: { entity: vm, recursion: 'self' }, eventTypeId: POWER_ON_EVENTS }
  const manager = session.service('eventManager')
  const collector = refOf(await session.call('CreateCollectorForEvents', manager, { filter }))
  const page = (await session.read(collector, 'latestPage')).get('latestPage')
  await session.call('DestroyCollector', collector)

  const lastStart = Math.max(0, ...all(page, 'Event.key').map(({ text }) => Number(text)))
  return `${values.get('config.changeVersion')?.text} ${values.get('runtime.powerState')?.text} ${lastStart}`
}
