/**
 * Shells of a guest that stay open. Starting one for each command costs a slow guest more than most
 * commands do, and the driver waits for answers of a moment.
 */
import { createServer, type Socket } from 'node:net'
import { type LabHost, OUTSIDE, type ShellResult } from '../index.ts'

/** Runs scripts at once, in as many shells as are needed. */
export interface GuestShells {
  /** What a script prints must not contain the byte 0x01. */
  sh(script: string): Promise<ShellResult>
  /** As `sh`; a script that fails is an error. Resolves to its stdout without the last newline. */
  ok(script: string): Promise<string>
  /** Starts a tool in the guest and hands over its stdout; `onEnd` is told when it has ended. */
  follow(command: string, onData: (data: string) => void, onEnd: () => void): Promise<() => void>
  close(): void
}

const SERVE = `while read -r -u 3 length; do
  LC_ALL=C read -r -u 3 -N "$length" script
  errors=$( { eval "$script" >&3; } 2>&1 </dev/null)
  printf '\\1%s\\1%s\\1' "$?" "$errors" >&3
done`

/** Opens the door the guest's shells come in by. */
export async function openShells(guest: LabHost): Promise<GuestShells> {
  const idle: Socket[] = []
  const all = new Set<Socket>()
  const expected = new Map<number, (socket: Socket) => void>()
  const server = createServer((socket) => {
    all.add(socket)
    socket.on('error', () => socket.destroy())

    // Whoever comes in says first what it was started for.
    socket.once('data', (data: Buffer) => expected.get(data[0] ?? 0)?.(socket))
  })

  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))

  const address = server.address()
  const port = typeof address === 'object' ? address?.port : undefined

  const call = async (body: string): Promise<Socket> => {
    const number = expected.size + 1
    const socket = new Promise<Socket>((resolve) => expected.set(number, resolve))
    const greeting = `printf '\\x${number.toString(16).padStart(2, '0')}' >&3; read -r -u 3`
    const program = `exec 3<>/dev/tcp/${OUTSIDE}/${port}; ${greeting}; ${body}`
    await guest.ok(`setsid bash -c ${quote(program)} >/dev/null 2>&1 </dev/null &`)
    return socket
  }

  const start = async (body: string): Promise<Socket> => {
    const socket = await call(body)
    socket.write('\n')
    return socket
  }

  const sh = async (script: string): Promise<ShellResult> => {
    const socket = idle.pop() ?? (await start(SERVE))
    const result = await ask(socket, script)
    idle.push(socket)
    return result
  }

  return {
    sh,
    async ok(script) {
      const { exitCode, stdout, stderr } = await sh(script)
      if (exitCode === 0) return stdout.replace(/\n$/, '')
      throw new Error(`${guest.name}: exit code ${exitCode} of: ${script}\n${stdout}${stderr}`)
    },
    async follow(command, onData, onEnd) {
      // The tool notices the end of a pipe, not that of a connection.
      const socket = await call(`${command} 3>&- | cat >&3`)
      socket.once('close', onEnd)
      socket.setEncoding('utf8').on('data', onData)
      socket.write('\n')
      return () => socket.destroy()
    },
    close() {
      for (const socket of all) socket.destroy()
      server.close()
    },
  }
}

function ask(socket: Socket, script: string): Promise<ShellResult> {
  return new Promise((resolve, reject) => {
    let answer = ''

    const onData = (data: Buffer) => {
      answer += data.toString('utf8')
      const [stdout = '', exitCode, stderr = '', end] = answer.split('\u0001')
      if (end === undefined) return

      socket.off('data', onData).off('close', onClose)
      resolve({ stdout, exitCode: Number(exitCode), stderr })
    }

    const onClose = () => reject(new Error('the guest is gone'))
    socket.on('data', onData).once('close', onClose)
    socket.write(`${Buffer.byteLength(script)}\n${script}`)
  })
}

function quote(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`
}
