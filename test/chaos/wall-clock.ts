/** Sets the wall clock of one process with libfaketime. */
import { globSync } from 'node:fs'
import { rename, writeFile } from 'node:fs/promises'

/** The wall clock of a process; what it measures by the steady one stays right. */
export interface WallClock {
  /** Variables for the process. */
  readonly environment: Readonly<Record<string, string>>
  /** Sets it this much ahead of the machine's, or behind. */
  set(aheadMs: number): Promise<void>
}

/** A clock that goes as the machine's does; `file` keeps it. Undefined without libfaketime. */
export async function createWallClock(file: string): Promise<WallClock | undefined> {
  const library = globSync('/usr/lib/*/faketime/libfaketime.so.1')[0]
  if (library === undefined) return undefined

  const set = async (aheadMs: number) => {
    // It is read each time the process asks, and must not be found half-written.
    await writeFile(`${file}.new`, `${aheadMs < 0 ? '' : '+'}${aheadMs / 1_000}s\n`)
    await rename(`${file}.new`, file)
  }

  await set(0)

  const environment = {
    LD_PRELOAD: library,
    FAKETIME_TIMESTAMP_FILE: file,
    FAKETIME_NO_CACHE: '1',
    FAKETIME_DONT_FAKE_MONOTONIC: '1',
    // File times name the coordinator's bundle; shifted ones would rebuild it at every start.
    NO_FAKE_STAT: '1',
  }

  return { environment, set }
}
