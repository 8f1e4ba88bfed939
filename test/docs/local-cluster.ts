/** Runs commands from the docs against `make run` or `make demo`, in a temporary directory. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { symlink } from 'node:fs/promises'
import { join } from 'node:path'
import { freePort } from '@keelson/shared/testing'
import { detachLoops, execute, type Ran } from '../e2e/cluster.ts'
import { temporaryDirectory, until } from '../programs/index.ts'
import { ROOT } from './markdown.ts'

/** The demo serves metrics 30 ports above its API. */
const PORT_COUNT = 31

/** A running cluster, and the reader's second shell. */
export interface LocalCluster extends AsyncDisposable {
  /** Runs a command with /var/tmp, /mnt and port 7443 redirected. Variables carry over. */
  shell(command: string): Promise<Ran>
}

/** Starts a make target and waits for its greeting. */
export async function startLocalCluster(target: 'run' | 'demo'): Promise<LocalCluster> {
  await using cleanup = new AsyncDisposableStack()
  const { path } = cleanup.use(await temporaryDirectory())
  const port = await freePort(PORT_COUNT)
  for (const name of ['keelson', 'keelson-sim-agent', 'proto', 'docs']) {
    await symlink(join(ROOT, name), join(path, name))
  }

  function shell(command: string): Promise<Ran> {
    const redirected = command
      .replace(/\/(var\/tmp|mnt)\//g, `${path}/`)
      .replaceAll('127.0.0.1:7443', `127.0.0.1:${port}`)

    const script = `set -ae; cd '${path}'; touch vars; . ./vars\n${redirected}\nexport -p >vars`
    return execute('/bin/bash', ['-c', script], {})
  }

  cleanup.defer(async () => {
    await shell('umount /mnt/tutorial')
    await detachLoops(path)
  })

  // Without the caller's environment, which could name another cluster.
  const make = spawn('make', [target, `DATA=${path}/.keelson`, `PORT=${port}`], {
    cwd: ROOT,
    env: { PATH: process.env.PATH, HOME: process.env.HOME },
    stdio: ['ignore', 'ignore', 'pipe'],
  })

  const exited = once(make, 'exit')
  cleanup.defer(async () => {
    make.kill()
    await exited
  })

  let log = ''
  make.stderr.on('data', (chunk) => {
    log += chunk
  })
  await until(`the greeting of make ${target}`, () => {
    if (make.exitCode !== null) throw new Error(`make ${target} failed:\n${log}`)
    return log.includes('./keelson node list') || undefined
  })

  const running = cleanup.move()
  return { shell, [Symbol.asyncDispose]: () => running.disposeAsync() }
}
