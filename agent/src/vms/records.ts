/**
 * Persists the VM history that libvirt forgets and the agent needs after a crash: start time, exit
 * reason, recent exits and the time of a shutdown request.
 */
import { mkdir, readFile, unlink } from 'node:fs/promises'
import { join } from 'node:path'
import { writeFileDurably } from '@keelson/shared/exec'
import type { PeerEndpoint } from '../connection/peers/index.ts'

/** A disk copy in progress. The record stays until the VM uses the volume that its spec names. */
export interface DiskCopyRecord {
  readonly id: string
  readonly source: string
  readonly target: string
  /** QEMU writes the target through the agent's NBD server. */
  readonly isSparse?: boolean
  /** libvirt refused to take the overlay of a failed switch off the disk. */
  readonly isStuckOnOverlay?: boolean
  /** QEMU's block job was started, so a missing job means that it has failed. */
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
  /** Absent while the VM is stopped on request. */
  readonly startedAt?: number
  /** The spec's `starts` counter at the time of the start. A higher value requests a restart. */
  readonly starts?: number
  /** The guest agent was asked to freeze the file systems. */
  readonly isFrozen?: boolean
  /** The agent paused the VM for a snapshot. */
  readonly isPaused?: boolean
  /** The volume with the TPM and UEFI state, and the stamp of the files last saved to it. */
  readonly firmware?: { readonly volume: string; readonly stamp: string }
  readonly diskCopy?: DiskCopyRecord | undefined
  /** The PID of QEMU. */
  readonly pid?: number
  /** The last unrequested exit; cleared at the next start. */
  readonly ended?: { readonly at: number; readonly why: string; readonly isFailure: boolean }
  /** The number of consecutive exits without a long run, for the restart backoff. */
  readonly ends?: number
  /** The times of the first and the latest shutdown request. */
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
  /** The tap devices whose switch ports must be cleaned up after a live migration. */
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
  const cache = new Map<string, VmRunRecord>()
  const fileOf = (uid: string) => join(directory, `${uid}.json`)

  return {
    async read(uid) {
      const record = cache.get(uid) ?? (await readRecordFile(fileOf(uid)))
      cache.set(uid, record)
      return record
    },
    async write(uid, record) {
      await mkdir(directory, { recursive: true, mode: 0o700 })
      await writeFileDurably(fileOf(uid), JSON.stringify(record))
      cache.set(uid, record)
    },
    async remove(uid) {
      await unlink(fileOf(uid)).catch((error) => {
        if (error.code !== 'ENOENT') throw error
      })
      cache.delete(uid)
    },
  }
}

/** Reads a VM's record. A missing or corrupt file gives an empty record. */
async function readRecordFile(file: string): Promise<VmRunRecord> {
  try {
    // Object() turns a file that holds "null" into an empty record.
    return Object(JSON.parse(await readFile(file, 'utf8')))
  } catch (error) {
    const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT'
    if (isMissing || error instanceof SyntaxError) return {}

    // Other errors may be temporary. If they gave an empty record, the caller would write that
    // back, and lose track of an unfinished migration or disk copy.
    throw error
  }
}

/** The node's current boot ID. */
export async function readBootId(sysroot: string): Promise<string> {
  return (await readFile(join(sysroot, 'proc/sys/kernel/random/boot_id'), 'utf8')).trim()
}
