/**
 * What libvirt forgets and the agent must know after any crash: when a machine started, why it
 * ended, how often it did so lately, and since when it has been asked to shut down.
 */
import { mkdir, readFile, unlink } from 'node:fs/promises'
import { join } from 'node:path'
import { writeFileDurably } from '@keelson/shared/exec'
import type { Neighbour } from '../connection/peers/index.ts'

/** Notes about a machine. All times are epoch milliseconds. */
export interface Notes {
  /** The boot of the host in which it ran last. */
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
  /** The process that it is. */
  readonly pid?: number
  /** How it ended by itself, until it starts again. */
  readonly ended?: { readonly at: number; readonly why: string; readonly isFailure: boolean }
  /** How often it ended in a row without running for long. */
  readonly ends?: number
  /** When it was first asked to shut down, and when last. */
  readonly asked?: { readonly firstAt: number; readonly lastAt: number }
  /** The host that its guest was on its way to when it was last seen here. */
  readonly leaving?: Neighbour
  /** That host has all of the guest, and its process here has ended, whatever libvirt knows. */
  readonly hasLeft?: boolean
  /**
   * A guest that came from another host: `takenAt` is when that one said that nothing is left of it
   * there. What has come before may run on over there, and is no more than a copy.
   */
  readonly arrival?: { readonly from: string; readonly takenAt?: number }
  /** What the switch was told of for a guest that comes or goes. */
  readonly links?: readonly string[]
}

/** The notes about all machines of a host. */
export interface Notebook {
  /** Nothing is noted of a machine that is new, nor if its file is damaged. */
  read(uid: string): Promise<Notes>
  write(uid: string, notes: Notes): Promise<void>
  remove(uid: string): Promise<void>
}

/** Notes as files in a directory, which is made when there is something to note. */
export function openNotebook(directory: string): Notebook {
  const known = new Map<string, Notes>()
  const fileOf = (uid: string) => join(directory, `${uid}.json`)
  return {
    async read(uid) {
      const notes = known.get(uid) ?? (await readNotes(fileOf(uid)))
      known.set(uid, notes)
      return notes
    },
    async write(uid, notes) {
      await mkdir(directory, { recursive: true, mode: 0o700 })
      await writeFileDurably(fileOf(uid), JSON.stringify(notes))
      known.set(uid, notes)
    },
    async remove(uid) {
      await unlink(fileOf(uid)).catch((error) => {
        if (error.code !== 'ENOENT') throw error
      })
      known.delete(uid)
    },
  }
}

async function readNotes(file: string): Promise<Notes> {
  try {
    return Object(JSON.parse(await readFile(file, 'utf8')))
  } catch {
    return {}
  }
}

/** The current boot of the host. */
export async function readBootId(sysroot: string): Promise<string> {
  return (await readFile(join(sysroot, 'proc/sys/kernel/random/boot_id'), 'utf8')).trim()
}
