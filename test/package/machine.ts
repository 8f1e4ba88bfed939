/** A Debian with systemd on the host's kernel, for testing package installation. */
import { execFile, spawn } from 'node:child_process'
import { copyFile, mkdir, readFile, rm } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { promisify } from 'node:util'
import { temporaryDirectory, until } from '../programs/index.ts'

const run = promisify(execFile)
const IMAGES = join(import.meta.dirname, '../lab/image/build')

/** What a command printed on both streams, and how it ended. */
export interface Ended {
  readonly code: number
  readonly output: string
}

/** A booted Debian; it is gone with its scope. */
export interface Machine extends AsyncDisposable {
  /** Runs a script of bash as root. */
  sh(script: string): Promise<Ended>
  /** The same for one that has to succeed; returns what it printed. */
  ok(script: string): Promise<string>
  /** Copies files into /root. */
  bring(...files: string[]): Promise<void>
}

/** Boots one, and waits until systemd has started what it starts. */
export async function startMachine(): Promise<Machine> {
  const { stdout } = await run(IMAGES, ['--server'])
  const image = /^layer-1-debian=(.*)$/m.exec(stdout)![1]!
  const temporary = await temporaryDirectory()
  const child = spawn(join(import.meta.dirname, 'machine'), [image, temporary.path], {
    stdio: ['ignore', 'ignore', 'inherit'],
  })

  const ended = new Promise((resolve) => child.once('exit', resolve))
  process.once('exit', () => child.kill('SIGKILL'))

  const first = await until('the first process', async () => {
    const pids = await readFile(`/proc/${child.pid}/task/${child.pid}/children`, 'utf8')
    const pid = pids.trim()
    const name = pid && (await readFile(`/proc/${pid}/comm`, 'utf8').catch(() => ''))
    return name === 'systemd\n' ? pid : undefined
  })

  const sh = (script: string) =>
    new Promise<Ended>((resolve) => {
      const args = ['-a', '-t', first, 'bash', '-lc', `cd /root; { ${script}\n} 2>&1`]
      execFile('nsenter', args, { env: { HOME: '/root' } }, (error, output) =>
        resolve({ code: error ? Number(error.code ?? 1) : 0, output: output.trim() }),
      )
    })

  await until('systemd', async () => {
    const { output } = await sh('systemctl is-system-running')
    return /^(running|degraded)$/.test(output) ? true : undefined
  })

  return {
    sh,
    async ok(script) {
      const { code, output } = await sh(script)
      if (code !== 0) throw new Error(`${script}\nended with ${code}:\n${output}`)
      return output
    },
    async bring(...files) {
      const home = `/proc/${first}/root/root`
      await mkdir(home, { recursive: true })
      for (const file of files) await copyFile(file, join(home, basename(file)))
    },
    async [Symbol.asyncDispose]() {
      child.kill('SIGKILL')
      await ended
      const groups = `find /sys/fs/cgroup -depth -type d -path '*/keelson-${child.pid}*' -exec rmdir {} +`
      await until('its processes to end', () =>
        run('sh', ['-c', groups]).then(
          () => true,
          () => undefined,
        ),
      )
      await rm(temporary.path, { recursive: true, force: true })
    },
  }
}
