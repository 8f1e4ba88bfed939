/**
 * Persists the VM history that libvirt forgets and the agent needs after a crash: start time, exit
 * reason, recent exits and the time of a shutdown request.
 */
import { mkdir, readFile, unlink } from 'node:fs/promises'
import { join } from 'node:path'
import { writeFileDurably } from '@keelson/shared/exec'
import type { PeerEndpoint } from '../connection/peers/index.ts'

/** A disk copy that was started. It stays until the guest runs on the copy that counts. */
export interface DiskCopyRecord {
  readonly id: string
  readonly source: string
  readonly target: string
  /** QEMU writes the target through the agent's NBD server. */
  readonly isSparse?: boolean
  /** libvirt refused to take the overlay of a failed switch off the disk. */
  readonly isStuckOnOverlay?: boolean
  /** QEMU has had the job, so its absence is a failure. */
  readonly isStarted?: boolean
  /** The agent has paused the guest for the switch. */
  readonly isPaused?: boolean
  /** The target durably has all of the guest's writes. */
  readonly isComplete?: boolean
  readonly error?: string
}

/** The record of one VM. Times are epoch milliseconds. */
export interface VmRunRecord {
  /** The node's boot ID when the VM last ran. */
  readonly bootId?: string
  /** Absent while it is not meant to run. */
  readonly startedAt?: number
  /** `starts` of its spec when it started. */
  readonly starts?: number
  /** Its guest was asked to hold its file systems still. */
  readonly isFrozen?: boolean
  /** The agent paused its guest for a snapshot. */
  readonly isPaused?: boolean
  /** Where its TPM and UEFI are kept, and their stamp when they were written there last. */
  readonly firmware?: { readonly volume: string; readonly stamp: string }
  readonly diskCopy?: DiskCopyRecord | undefined
  /** The process that it is. */
  readonly pid?: number
  /** How it ended by itself, until it starts again. */
  readonly ended?: { readonly at: number; readonly why: string; readonly isFailure: boolean }
  /** How often it ended in a row without running for long. */
  readonly ends?: number
  /** When it was first asked to shut down, and when last. */
  readonly asked?: { readonly firstAt: number; readonly lastAt: number }
  /** The node to which the VM was migrating when last seen here. */
  readonly leaving?: PeerEndpoint
  /** The target has the complete VM and the local process has exited, whatever libvirt reports. */
  readonly hasLeft?: boolean
  /**
   * An incoming migration: `takenAt` is when the source node confirmed that the VM is gone there.
   * Until then the VM may continue on the source, and the local one is only a copy.
   */
  readonly arrival?: { readonly from: string; readonly takenAt?: number }
  /** Links added to the switch for an incoming or outgoing migration. */
  readonly links?: readonly string[]
}

/** The records of a node's VMs. */
export interface VmRecordStore {
  /** The record is empty for a new VM or a corrupt file. */
  read(uid: string): Promise<VmRunRecord>
  write(uid: string, record: VmRunRecord): Promise<void>
  remove(uid: string): Promise<void>
}

/** Stores records as files in a directory, which is created on demand. */
export function openVmRecordStore(directory: string): VmRecordStore {
  const known = new Map<string, VmRunRecord>()
  const fileOf = (uid: string) => join(directory, `${uid}.json`)
  return {
    async read(uid) {
      const record = known.get(uid) ?? (await readNotes(fileOf(uid)))
      known.set(uid, record)
      return record
    },
    async write(uid, record) {
      await mkdir(directory, { recursive: true, mode: 0o700 })
      await writeFileDurably(fileOf(uid), JSON.stringify(record))
      known.set(uid, record)
    },
    async remove(uid) {
      await unlink(fileOf(uid)).catch((error) => {
        if (error.code !== 'ENOENT') throw error
      })
      known.delete(uid)
    },
  }
}

async function readNotes(file: string): Promise<VmRunRecord> {
  try {
    return Object(JSON.parse(await readFile(file, 'utf8')))
  } catch {
    return {}
  }
}

/** The node's current boot ID. */
export async function readBootId(sysroot: string): Promise<string> {
  return (await readFile(join(sysroot, 'proc/sys/kernel/random/boot_id'), 'utf8')).trim()
}
