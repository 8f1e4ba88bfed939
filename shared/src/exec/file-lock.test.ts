import { mkdtemp, readFile, rename, rm, stat } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { acquireFileLock } from './file-lock.ts'
import { createLocalRunner } from './local.ts'

/**
 * Resolves once a child of this process sleeps in flock with `path` open. In a container,
 * /proc/locks would not tell: it hides a lock, and its waiters, after the locking process exits.
 */
async function waitForWaiter(path: string): Promise<void> {
  const { ino } = await stat(path)
  const isWaiting = async (pid: string) =>
    (await readFile(`/proc/${pid}/stat`, 'utf8')).includes('(flock) S') &&
    (await stat(`/proc/${pid}/fd/3`)).ino === ino

  for (;;) {
    const children = await readFile(`/proc/self/task/${process.pid}/children`, 'utf8')
    for (const pid of children.split(' ')) {
      if (await isWaiting(pid).catch(() => false)) return
    }

    await delay(10)
  }
}

const room = new URL('./index.ts', import.meta.url).pathname

describe('acquireFileLock', () => {
  let directory: string
  let path: string
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'keelson-lock-'))
    path = join(directory, 'lock')
  })
  afterEach(() => rm(directory, { recursive: true, force: true }))

  it('fails if the lock is already held, and names the holder', async () => {
    const lock = await acquireFileLock(path)
    await expect(acquireFileLock(path)).rejects.toMatchObject({
      code: 'FAILED_PRECONDITION',
      reason: 'in-use',
      message: `${path} is locked by process ${process.pid}`,
    })
    await lock.release()
    await lock.release()

    const next = await acquireFileLock(path)
    expect(await readFile(path, 'utf8')).toBe(`${process.pid}\n`)
    await next.release()
  })
  it('waits until the holder releases the lock', async () => {
    const first = await acquireFileLock(path)
    const second = acquireFileLock(path, { waitMs: 300_000 })
    await waitForWaiter(path)
    await first.release()
    await (await second).release()
  })
  it('stops waiting when aborted', async () => {
    const lock = await acquireFileLock(path)
    const abort = new AbortController()
    const waiting = acquireFileLock(path, { waitMs: 300_000, signal: abort.signal })
    await waitForWaiter(path)
    abort.abort(new Error('enough'))
    await expect(waiting).rejects.toThrow('enough')
    await lock.release()
  })
  it('does not treat the lock as acquired if the lock file was replaced meanwhile', async () => {
    const first = await acquireFileLock(path)
    const waiting = acquireFileLock(path, { waitMs: 300_000 })
    await waitForWaiter(path)
    await rename(path, `${path}.moved`)
    await first.release()

    const second = await waiting
    await expect(acquireFileLock(path)).rejects.toMatchObject({ reason: 'in-use' })
    await second.release()
  })
  it('says which file it cannot open', async () => {
    const missing = join(directory, 'no', 'lock')
    await expect(acquireFileLock(missing)).rejects.toThrow(`cannot open lock file ${missing}`)
  })
  it('acquires the lock as soon as the previous holder is killed', async () => {
    const program = `
      import { acquireFileLock } from '${room}'
      await acquireFileLock(process.argv[1])
      process.kill(process.pid, 'SIGKILL')
    `

    const killed = createLocalRunner().run({
      file: process.execPath,
      args: ['--input-type=module-typescript', '-e', program, path],
      timeoutMs: 300_000,
    })

    await expect(killed).rejects.toThrow('was killed by SIGKILL')
    expect(await readFile(path, 'utf8')).toMatch(/^\d+\n$/)
    await (await acquireFileLock(path)).release()
  })
})
