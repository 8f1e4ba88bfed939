/**
 * Persists a VM's TPM and UEFI state on a volume, so it can start on another node; libvirt keeps it
 * in local files and copies it only in a live migration. The volume has two slots, written
 * alternately, so a power loss leaves one intact.
 */
import { type FileHandle, open, readFile, rm, stat, utimes } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { writeFileDurably } from '@keelson/shared/exec'
import {
  decodeFirmwareSlot,
  encodeFirmwareSlot,
  FIRMWARE_SLOT_BYTES,
  type SavedFirmware,
} from '@keelson/shared/firmware-state'
import { makePublicDirectory } from '../storage/pools/index.ts'

/** The TPM and UEFI state of a node's VMs. */
export interface FirmwareStateStore {
  /** Changes when any of a VM's firmware files is written. */
  stampOf(uid: string): Promise<string>
  /** Saves a VM's firmware files to its volume. */
  save(uid: string, volume: string): Promise<void>
  /**
   * Restores the local files from the volume, unless they are up to date. Throws DATA_LOSS if the
   * saved state is damaged. A change of `mode` resets the UEFI variables, because they hold the
   * Secure Boot keys.
   */
  restore(uid: string, volume: string, mode?: string): Promise<void>
  /** Makes the next `restore` prefer the volume to the files that are on this node now. */
  markStale(uid: string): Promise<void>
  /** Deletes the files from this node. */
  remove(uid: string): Promise<void>
}

/** Where the node keeps the state. */
export interface FirmwareStateOptions {
  readonly node: string
  /** libvirt's state directory: /var/lib/libvirt. */
  readonly libvirtDirectory: string
  readonly deviceDirectory: string
}

/** The modification time of a stale file. */
const STALE_TIME = 0

/**
 * Opens the store that copies each VM's TPM state and UEFI variables between libvirt's local files
 * and the VM's firmware volume, so that the VM can start on another node.
 */
export function openFirmwareStateStore({
  deviceDirectory,
  libvirtDirectory,
  node,
}: FirmwareStateOptions): FirmwareStateStore {
  const uefiVariablesPath = (uid: string) => join(libvirtDirectory, 'qemu/nvram', `${uid}_VARS.fd`)
  const pathsOf = (uid: string) =>
    Object.entries({
      tpm: join(libvirtDirectory, 'swtpm', uid, 'tpm2/tpm2-00.permall'),
      uefi: uefiVariablesPath(uid),
    })

  return {
    async stampOf(uid) {
      const stamps = pathsOf(uid).map(([, path]) => ignoreMissing(stat(path, { bigint: true })))
      return (await Promise.all(stamps)).map((stats) => stats?.mtimeNs).join()
    },
    async markStale(uid) {
      for (const [, path] of pathsOf(uid)) await ignoreMissing(utimes(path, STALE_TIME, STALE_TIME))
    },
    async remove(uid) {
      for (const [, path] of pathsOf(uid)) await rm(path, { force: true })
    },
    async save(uid, volume) {
      await using device = await open(join(deviceDirectory, volume), 'r+')
      const previous = await readNewestSlot(device, volume)

      // A file that is missing on this node keeps its saved content.
      const files = { ...previous?.files }
      for (const [kind, path] of pathsOf(uid)) {
        const content = await ignoreMissing(readFile(path, 'base64'))
        if (content !== undefined) files[kind] = content
      }

      await writeNextSlot(device, volume, previous, { node, mode: previous?.mode, files })
    },
    async restore(uid, volume, mode) {
      await using device = await open(join(deviceDirectory, volume), 'r+')
      const saved = await readNewestSlot(device, volume)

      for (const [kind, path] of pathsOf(uid)) {
        const content = saved?.files[kind]
        // If this node made the last save, its local file is at least as new as the saved copy.
        // Keep that file, unless it is missing or marked stale.
        if (!content || (saved.node === node && (await isCurrent(path)))) continue

        await makePublicDirectory(dirname(path))
        await writeFileDurably(path, Buffer.from(content, 'base64'))
      }

      // `mode` is UEFI with or without Secure Boot, and undefined for BIOS.
      if (mode === undefined || mode === saved?.mode) return

      // Save the new mode. If it replaces another, reset the UEFI variables, because they hold the
      // Secure Boot keys.
      const files = { ...saved?.files }
      if (saved?.mode !== undefined) {
        delete files.uefi
        await rm(uefiVariablesPath(uid), { force: true })
      }

      await writeNextSlot(device, volume, saved, { node, mode, files })
    },
  }
}

/** Whether a local firmware file exists, and is not marked stale by its modification time. */
async function isCurrent(path: string): Promise<boolean> {
  const file = await ignoreMissing(stat(path))
  return file !== undefined && file.mtimeMs !== STALE_TIME
}

/**
 * Durably writes a VM's firmware state to its volume. The volume's two slots are used alternately,
 * so a power loss during the write leaves the `previous` state intact.
 */
async function writeNextSlot(
  device: FileHandle,
  volume: string,
  previous: SavedFirmware | undefined,
  next: Omit<SavedFirmware, 'sequence'>,
): Promise<void> {
  const sequence = (previous?.sequence ?? -1) + 1
  const encoded = encodeFirmwareSlot({ sequence, ...next })
  if (encoded.length > FIRMWARE_SLOT_BYTES) {
    throw new KeelsonError(
      'RESOURCE_EXHAUSTED',
      `the TPM and UEFI state needs ${encoded.length} bytes, but volume ${volume} holds only ${FIRMWARE_SLOT_BYTES}`,
    )
  }

  await device.write(encoded, 0, encoded.length, (sequence % 2) * FIRMWARE_SLOT_BYTES)
  await device.sync()
}

/**
 * Reads the newest intact firmware state from the volume's two slots. Returns undefined if no save
 * has ever completed, and throws DATA_LOSS if one has but neither slot is intact.
 */
async function readNewestSlot(
  device: FileHandle,
  volume: string,
): Promise<SavedFirmware | undefined> {
  const slots = await Promise.all([0, 1].map((slotIndex) => readSlot(device, slotIndex)))

  // An empty or damaged slot is read as a string instead of an object.
  const intact = slots.filter((slot) => typeof slot === 'object')
  if (intact.length > 0) return intact.sort((a, b) => b.sequence - a.sequence)[0]

  // The first save goes to slot 0 and the second to slot 1. While slot 1 is empty, a damaged slot 0
  // therefore counts as an interrupted first save, not as lost data.
  if (slots[1] === 'Empty') return undefined

  throw new KeelsonError('DATA_LOSS', `the TPM and UEFI state on volume ${volume} is damaged`, {
    details: ['it is not recreated, because the guest would lose access to its sealed keys'],
  })
}

async function readSlot(
  device: FileHandle,
  slotIndex: number,
): Promise<SavedFirmware | 'Empty' | 'Damaged'> {
  const buffer = Buffer.alloc(FIRMWARE_SLOT_BYTES)
  await device.read(buffer, 0, FIRMWARE_SLOT_BYTES, slotIndex * FIRMWARE_SLOT_BYTES)
  return decodeFirmwareSlot(buffer)
}

function ignoreMissing<T>(operation: Promise<T>): Promise<T | undefined> {
  return operation.catch((error) => {
    if (error.code !== 'ENOENT') throw error
    return undefined
  })
}
