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
   * Makes them what the volume has, unless they are as new. DATA_LOSS if that is damaged. Another
   * `mode` than before resets the UEFI variables, because they hold the keys of Secure Boot.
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
  /** libvirt's own: /var/lib/libvirt. */
  readonly libvirtDirectory: string
  readonly deviceDirectory: string
}

/** The modification time of a stale file. */
const STALE_TIME = 0

/** Opens the store of a node. */
export function openFirmwareStateStore({
  deviceDirectory,
  libvirtDirectory,
  node,
}: FirmwareStateOptions): FirmwareStateStore {
  const variablesOf = (uid: string) => join(libvirtDirectory, 'qemu/nvram', `${uid}_VARS.fd`)
  const pathsOf = (uid: string) =>
    Object.entries({
      tpm: join(libvirtDirectory, 'swtpm', uid, 'tpm2/tpm2-00.permall'),
      uefi: variablesOf(uid),
    })

  return {
    async stampOf(uid) {
      const stamps = pathsOf(uid).map(([, path]) => orNothing(stat(path, { bigint: true })))
      return (await Promise.all(stamps)).map((found) => found?.mtimeNs).join()
    },
    async markStale(uid) {
      for (const [, path] of pathsOf(uid)) await orNothing(utimes(path, STALE_TIME, STALE_TIME))
    },
    async remove(uid) {
      for (const [, path] of pathsOf(uid)) await rm(path, { force: true })
    },
    async save(uid, volume) {
      await using device = await open(join(deviceDirectory, volume), 'r+')
      const before = await readNewest(device, volume)
      const files = { ...before?.files }
      for (const [kind, path] of pathsOf(uid)) {
        const content = await orNothing(readFile(path, 'base64'))
        if (content !== undefined) files[kind] = content
      }

      await writeNext(device, volume, before, { node, mode: before?.mode, files })
    },
    async restore(uid, volume, mode) {
      await using device = await open(join(deviceDirectory, volume), 'r+')
      const saved = await readNewest(device, volume)
      for (const [kind, path] of pathsOf(uid)) {
        const content = saved?.files[kind]
        // If this node saved the file last, only the local copy can have changed since.
        if (!content || (saved.node === node && (await isCurrent(path)))) continue

        await makePublicDirectory(dirname(path))
        await writeFileDurably(path, Buffer.from(content, 'base64'))
      }

      if (mode === undefined || mode === saved?.mode) return

      const files = { ...saved?.files }
      if (saved?.mode !== undefined) {
        delete files.uefi
        await rm(variablesOf(uid), { force: true })
      }

      await writeNext(device, volume, saved, { node, mode, files })
    },
  }
}

async function isCurrent(path: string): Promise<boolean> {
  const file = await orNothing(stat(path))
  return file !== undefined && file.mtimeMs !== STALE_TIME
}

async function writeNext(
  device: FileHandle,
  volume: string,
  before: SavedFirmware | undefined,
  next: Omit<SavedFirmware, 'sequence'>,
): Promise<void> {
  const sequence = (before?.sequence ?? -1) + 1
  const all = encodeFirmwareSlot({ sequence, ...next })
  if (all.length > FIRMWARE_SLOT_BYTES) {
    throw new KeelsonError(
      'RESOURCE_EXHAUSTED',
      `the TPM and UEFI state needs ${all.length} bytes, but volume ${volume} holds only ${FIRMWARE_SLOT_BYTES}`,
    )
  }

  await device.write(all, 0, all.length, (sequence % 2) * FIRMWARE_SLOT_BYTES)
  await device.sync()
}

/** Undefined for a volume that was never written whole. */
async function readNewest(device: FileHandle, volume: string): Promise<SavedFirmware | undefined> {
  const places = await Promise.all([0, 1].map((place) => readPlace(device, place)))
  const whole = places.filter((one) => typeof one === 'object')
  if (whole.length > 0 || places[1] === 'Empty') {
    return whole.sort((a, b) => b.sequence - a.sequence)[0]
  }

  throw new KeelsonError('DATA_LOSS', `the TPM and UEFI state on volume ${volume} is damaged`, {
    details: ['it is not recreated, because the guest would lose access to its sealed keys'],
  })
}

async function readPlace(
  device: FileHandle,
  place: number,
): Promise<SavedFirmware | 'Empty' | 'Damaged'> {
  const buffer = Buffer.alloc(FIRMWARE_SLOT_BYTES)
  await device.read(buffer, 0, FIRMWARE_SLOT_BYTES, place * FIRMWARE_SLOT_BYTES)
  return decodeFirmwareSlot(buffer)
}

function orNothing<T>(reading: Promise<T>): Promise<T | undefined> {
  return reading.catch((error) => {
    if (error.code !== 'ENOENT') throw error
    return undefined
  })
}
