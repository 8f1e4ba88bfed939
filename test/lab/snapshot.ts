/**
 * Memory and disk snapshots of freshly booted guests. Under emulation, resuming is ten times faster
 * than booting.
 */
import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import { access, mkdir, rename, rm, utimes } from 'node:fs/promises'
import { cpus } from 'node:os'
import { dirname, join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { promisify } from 'node:util'
import { type Machine, qemuArgs } from './qemu.ts'
import { qmp } from './qmp.ts'

const run = promisify(execFile)

/** Where the snapshot of a kind of guest is, or would be. */
export async function findSnapshot(machine: Machine) {
  const { stdout: version } = await run('qemu-system-x86_64', ['--version'])
  // Everything but the directory of the lab and the ports to a guest decides what it is like.
  const anywhere = qemuArgs({ ...machine, portTo: () => 0 })
  const args = JSON.stringify(anywhere).replaceAll(dirname(machine.switchPath), '')

  // A guest counts time by the processor it was booted on.
  const made = `${version}${args}${cpus()[0]?.model}`
  const key = createHash('sha256').update(made).digest('hex').slice(0, 16)
  const directory = join(machine.images.cache, `snapshot-${key}`)
  const isThere = await access(directory).then(
    () => true,
    () => false,
  )

  return { directory, isThere }
}

/** Keeps a running guest, which stands still meanwhile. */
export async function saveSnapshot(machine: Machine, directory: string): Promise<void> {
  const part = `${directory}.${process.pid}`
  await mkdir(part)
  await qmp(machine.qmpPath, 'stop')
  await qmp(machine.qmpPath, 'migrate', { uri: `exec:zstd -q -1 >${part}/memory` })

  const status = await leaving(machine, 'query-migrate', ['setup', 'active', 'device'])
  if (status !== 'completed') throw new Error(`the snapshot of ${machine.name} is ${status}`)

  await copy(machine.statePath, join(part, 'state'))
  await qmp(machine.qmpPath, 'cont')

  // Another lab may have been faster; one of the two is enough.
  await rename(part, directory).catch(() => rm(part, { recursive: true, force: true }))
}

/** Arguments for QEMU that make a guest continue from a snapshot, whose disk is put in place. */
export async function prepareWaking(machine: Machine, directory: string): Promise<string[]> {
  await utimes(directory, new Date(), new Date())
  await copy(join(directory, 'state'), machine.statePath)
  return ['-incoming', `exec:zstd -dc ${join(directory, 'memory')}`]
}

/** Lets a guest go on once its memory is there. */
export async function wake(machine: Machine): Promise<void> {
  await leaving(machine, 'query-status', ['inmigrate'])
  await qmp(machine.qmpPath, 'cont')
}

/** Asks QEMU for a status until it is none of the given ones. */
async function leaving(machine: Machine, query: string, statuses: string[]): Promise<string> {
  for (;;) {
    const { status } = (await qmp(machine.qmpPath, query)) as { status?: string }
    if (status !== undefined && !statuses.includes(status)) return status

    await delay(20)
  }
}

const copy = (from: string, to: string) =>
  run('cp', ['--sparse=always', '--reflink=auto', from, to])
