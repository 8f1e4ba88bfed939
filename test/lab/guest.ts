/** Starts a guest's process, cold or from a snapshot, and connects to its ports. */
import { type ChildProcess, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { createWriteStream } from 'node:fs'
import { rm } from 'node:fs/promises'
import { runInGuest } from './guest-shell.ts'
import { type Machine, qemuArgs } from './qemu.ts'
import { monitor } from './qmp.ts'
import { findSnapshot, prepareWaking, saveSnapshot, wake } from './snapshot.ts'

export interface Guest {
  readonly process: ChildProcess
  /** Ports of this machine that lead to it. */
  readonly ports: { readonly run: number; readonly terminal: number }
}

/** Emulated guests on a busy machine take their time; one that hangs is still found. */
const PATIENCE_MS = 400_000

/** Boots a guest. */
export function boot(machine: Machine): Promise<Guest> {
  return started(machine, [], (isReady) => isReady)
}

/**
 * Starts a guest whose disks are new. The first one of a kind boots and is kept as a snapshot
 * before anything happens to it; later ones wake from that.
 */
export async function wakeOrBoot(machine: Machine): Promise<Guest> {
  if (machine.accelerator.name === 'kvm') return boot(machine)

  const { directory, isThere } = await findSnapshot(machine)
  if (isThere) return started(machine, await prepareWaking(machine, directory), () => wake(machine))
  return started(machine, [], async (isReady) => {
    await isReady
    await saveSnapshot(machine, directory)
  })
}

/** Starts QEMU. `whenUp` waits until the guest runs scripts; its argument resolves after a boot. */
async function started(
  machine: Machine,
  args: readonly string[],
  whenUp: (isReady: Promise<void>) => Promise<void>,
): Promise<Guest> {
  await rm(machine.qmpPath, { force: true })

  // The signal reaches QEMU even if this process is killed: no guest is ever left behind.
  const guest = spawn(
    'setpriv',
    ['--pdeathsig', 'KILL', 'qemu-system-x86_64', ...qemuArgs(machine), ...args],
    { stdio: ['ignore', 'pipe', 'pipe'] },
  )

  const { isReady, hasEnded } = watch(guest, machine)
  const timer = setTimeout(() => guest.kill('SIGKILL'), PATIENCE_MS)

  const up = async () => {
    await whenUp(isReady)
    return { process: guest, ...(await enter(machine)) }
  }

  try {
    return await Promise.race([up(), hasEnded])
  } catch (error) {
    guest.kill('SIGKILL')
    throw error
  } finally {
    clearTimeout(timer)
  }
}

/** Writes the console to its log. `hasEnded` rejects when the guest ends, with its last words. */
function watch(guest: ChildProcess, { name, consolePath }: Machine) {
  const log = createWriteStream(consolePath, { flags: 'a' })
  const ready = Promise.withResolvers<void>()
  const ended = Promise.withResolvers<never>()
  let tail = ''
  for (const stream of [guest.stdout, guest.stderr]) {
    stream?.on('data', (data: Buffer) => {
      log.write(data)
      tail = (tail + data.toString('latin1')).slice(-4_000)
      if (tail.includes('lab: ready')) ready.resolve()
    })
  }

  const end = (error: Error) => {
    log.end()
    ended.reject(error)
  }

  guest.once('error', end)
  guest.once('close', (code, signal) => {
    // The summary of a run shows the first lines only.
    const why = tail.match(/^.*(?:Kernel panic|Oops|int3|BUG:|RIP:).*$/gm)?.slice(0, 3) ?? []
    const how = [signal ?? `exit code ${code}`, ...why].join('\n')
    end(new Error(`${name} ended: ${how}\nits last words:\n${tail}`))
  })

  // Avoids an unhandled rejection: for most guests, no caller awaits the exit.
  ended.promise.catch(() => undefined)
  return { isReady: ready.promise, hasEnded: ended.promise }
}

/** Finds the ports into a guest, and makes it part of the present. */
async function enter({ qmpPath }: Machine): Promise<Pick<Guest, 'ports'>> {
  const forwards = await monitor(qmpPath, 'info usernet')

  const portTo = (port: number) => {
    const match = new RegExp(`127\\.0\\.0\\.1 +(\\d+) +10\\.0\\.3\\.15 +${port} `).exec(forwards)
    if (!match) throw new Error(`no way to port ${port} of the guest in:\n${forwards}`)
    return Number(match[1])
  }

  const ports = { run: portTo(60000), terminal: portTo(60001) }
  const { exitCode, stderr } = await runInGuest(
    ports.run,
    `bash /opt/lab/guest/enter ${Date.now()}`,
    { input: randomBytes(64), timeoutMs: PATIENCE_MS },
  )
  if (exitCode !== 0) throw new Error(`the guest does not find into the present: ${stderr}`)
  return { ports }
}
