/** Finds the file systems on a backup's disks, and mounts them as the guest did. */
import type { GuestFilesystem } from '@keelson/shared/backup-format'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import type { Guestfish } from './guestfish.ts'
import { escapeName } from './names.ts'

/** The file systems in the VM. */
export interface Filesystems {
  readonly all: readonly GuestFilesystem[]
  /** Whether the empty name selects something. */
  readonly hasDefault: boolean
  /** Makes a file system the root, or with '' the default. */
  select(name: string): Promise<void>
}

interface Mount {
  readonly path: string
  readonly device: string
}

const READABLE = /^(ext[234]|xfs|btrfs|ntfs|vfat|exfat|f2fs|iso9660|udf)$/
/** Shown, so that the user learns why their files are missing. Others, such as swap, have none. */
const UNREADABLE: Readonly<Record<string, string>> = {
  crypto_LUKS: 'LUKS',
  BitLocker: 'BitLocker',
  zfs_member: 'ZFS',
  ReFS: 'ReFS',
  ufs: 'UFS',
}

const REMEDY =
  'restore the disk and open it in a VM: keelson backup restore BACKUP --disk DISK --attach VM'

/** Latin-1 keeps the bytes of a guest's text. */
async function linesOf(fish: Guestfish, command: string, ...words: string[]): Promise<string[]> {
  const output = await fish.run(command, ...words.map((word) => Buffer.from(word, 'latin1')))
  return output.toString('latin1').split('\n').filter(Boolean)
}

/** For what a guest's broken or unusual setup can make fail. */
function orNone(error: unknown): string[] {
  if (!isCode(error, 'FAILED_PRECONDITION')) throw error
  return []
}

const shown = (latin1: string): string => escapeName(Buffer.from(latin1, 'latin1'))

/** `disks` has the names of the VM's drives in their order. */
export async function findFilesystems(
  fish: Guestfish,
  disks: readonly string[],
): Promise<Filesystems> {
  const drives = await linesOf(fish, 'list-devices')
  const devices = [...drives]
  for (const command of ['list-partitions', 'list-md-devices', 'lvs']) {
    devices.push(...(await linesOf(fish, command).catch(orNone)))
  }

  const tree = await guestTree(fish)
  const byName = new Map<string, string>()
  const all: GuestFilesystem[] = []
  for (const device of devices) {
    const [type = ''] = await linesOf(fish, 'vfs-type', device).catch(orNone)
    if (!READABLE.test(type) && !Object.hasOwn(UNREADABLE, type)) continue

    const [, drive = '', partition] = /^(\/dev\/sd[a-z]+)(\d+)?$/.exec(device) ?? []
    const disk = disks[drives.indexOf(drive)] ?? ''
    const name = disk
      ? [disk, partition].filter(Boolean).join(':')
      : shown(device.slice('/dev/'.length))

    const mountPoint = shown(tree.find((mount) => mount.device === device)?.path ?? '')
    byName.set(name, device)
    all.push({
      name,
      disk,
      type: UNREADABLE[type] ?? type,
      mountPoint,
      isReadable: READABLE.test(type),
    })
  }

  const readable = all.filter(({ isReadable }) => isReadable)
  if (readable.length === 0) throw nothingToRead(all)

  const alone = (name: string): Mount[] => [{ path: '/', device: byName.get(name)! }]
  const byDefault = tree.length > 0 || readable.length > 1 ? tree : alone(readable[0]!.name)
  let selected: string | undefined

  return {
    all,
    hasDefault: byDefault.length > 0,
    async select(name) {
      if (name === selected) return

      const isKnown = name === '' ? byDefault.length > 0 : readable.some((one) => one.name === name)
      if (!isKnown) throw notSelectable(name, all)

      selected = undefined
      await mountAll(fish, name === '' ? byDefault : alone(name))
      selected = name
    },
  }
}

/** The mounts of the only operating system, parents first; empty if there is not exactly one. */
async function guestTree(fish: Guestfish): Promise<Mount[]> {
  const [root, other] = await linesOf(fish, 'inspect-os').catch(orNone)
  if (root === undefined || other !== undefined) return []

  const mounts = (await linesOf(fish, 'inspect-get-mountpoints', root)).flatMap((line) => {
    const [, path, device] = /^(\/.*): (.+)$/.exec(line) ?? []
    return path && device ? { path, device } : []
  })

  return mounts.sort((a, b) => a.path.length - b.path.length)
}

/** A mount that fails would leave an empty directory that passes for the guest's. */
async function mountAll(fish: Guestfish, mounts: readonly Mount[]): Promise<void> {
  await fish.run('umount-all')

  for (const { device, path } of mounts) {
    await linesOf(fish, 'mount-ro', device, path).catch((error) => {
      if (!isCode(error, 'FAILED_PRECONDITION')) throw error

      throw new KeelsonError('FAILED_PRECONDITION', `cannot mount ${shown(path)} of the guest`, {
        details: [error.message, 'choose a single file system with --filesystem'],
      })
    })
  }
}

function nothingToRead(all: readonly GuestFilesystem[]): KeelsonError {
  const found = all.map(({ name, type }) => `${name} is ${type}`).join(', ')
  return new KeelsonError(
    'FAILED_PRECONDITION',
    `the backup has no file system that can be read${found && `: ${found}`}`,
    { details: [REMEDY] },
  )
}

function notSelectable(name: string, all: readonly GuestFilesystem[]): KeelsonError {
  const type = all.find((one) => one.name === name)?.type
  if (type) {
    return new KeelsonError('FAILED_PRECONDITION', `${name} is ${type}, which cannot be read`, {
      details: [REMEDY],
    })
  }

  const names = all.filter(({ isReadable }) => isReadable).map((one) => one.name)
  const problem =
    name === '' ? 'the backup has several file systems' : 'the backup has no such file system'

  return new KeelsonError('INVALID_ARGUMENT', problem, {
    details: [`choose one with --filesystem: ${names.join(', ')}`],
  })
}
