/** A real Tang server and a software TPM on the machine, for lab nodes with encrypted pools. */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, rmSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { freePort } from '@keelson/shared/testing'
import { vi } from 'vitest'
import { WAIT_MS } from '../guest-shell.ts'
import { OUTSIDE } from '../index.ts'

/** A Tang server, as lab nodes reach it. */
export interface Tang extends AsyncDisposable {
  readonly url: string
  readonly thumbprint: string
  /** While false, it closes every connection. */
  isUp: boolean
}

/** Generates keys in a new directory, and runs tangd for each connection. */
export async function startTang(directory: string): Promise<Tang> {
  mkdirSync(directory)
  execFileSync('/usr/libexec/tangd-keygen', [directory, 'sign', 'exchange'])

  const args = ['jwk', 'thp', '-a', 'S256', '-i', join(directory, 'sign.jwk')]
  const thumbprint = execFileSync('jose', args, { encoding: 'utf8' }).trim()
  const server = createServer((socket) => {
    if (!tang.isUp) return void socket.destroy()

    const tangd = spawn('/usr/libexec/tangd', [directory], { stdio: ['pipe', 'pipe', 'ignore'] })
    socket.on('error', () => tangd.kill())
    socket.pipe(tangd.stdin).on('error', () => socket.destroy())
    tangd.stdout.pipe(socket)
  })

  const port = await freePort()
  const tang: Tang = {
    url: `http://${OUTSIDE}:${port}`,
    thumbprint,
    isUp: true,
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  }

  await once(server.listen(port, '127.0.0.1'), 'listening')
  return tang
}

/** A TPM 2.0 for one boot of one node. */
export interface Tpm extends AsyncDisposable {
  readonly qemuArgs: readonly string[]
}

/** Starts swtpm, which keeps its state in the directory. */
export async function startTpm(directory: string): Promise<Tpm> {
  const socket = join(directory, 'socket')
  mkdirSync(directory, { recursive: true })
  rmSync(socket, { force: true })

  const args = ['--tpm2', `--tpmstate=dir=${directory}`, `--ctrl=type=unixio,path=${socket}`]
  const swtpm = spawn('setpriv', ['--pdeathsig', 'KILL', 'swtpm', 'socket', ...args])
  const ended = once(swtpm, 'exit')
  await vi.waitUntil(() => existsSync(socket), WAIT_MS)
  return {
    qemuArgs: [
      '-chardev',
      `socket,id=swtpm,path=${socket}`,
      '-tpmdev',
      'emulator,id=tpm,chardev=swtpm',
      '-device',
      'tpm-tis,tpmdev=tpm',
    ],
    async [Symbol.asyncDispose]() {
      swtpm.kill()
      await ended
    },
  }
}
