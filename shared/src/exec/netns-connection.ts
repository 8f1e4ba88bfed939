/**
 * Opens a TCP connection in another network namespace: a helper process connects there, passes the
 * socket back and exits.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { KeelsonError } from '../errors/index.ts'
import type { ListenEndpoint } from './netns-listener.ts'
import { toolPath } from './tools.ts'

const PATIENCE_MS = 30_000
const ATTEMPT_MS = 4_000
const RETRY_MS = 500

/**
 * Undefined if the port accepts no connection within 30 s. `helper` is a command that calls
 * `handOverConnection`. Raises UNAVAILABLE if it fails.
 */
export function connectInNamespace(
  namespace: string,
  { address, port }: ListenEndpoint,
  helper: readonly string[],
  signal: AbortSignal,
): Promise<Socket | undefined> {
  const { promise, reject, resolve } = Promise.withResolvers<Socket | undefined>()
  const child = spawn('ip', ['netns', 'exec', namespace, ...helper, address, String(port)], {
    stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    env: { PATH: toolPath() },
    signal,
  })

  child.on('message', (_, handle) => {
    const socket = handle as Socket | undefined
    if (signal.aborted) socket?.destroy()
    else resolve(socket)
  })
  child.on('error', reject)
  child.on('close', (code) => {
    if (code === 0) resolve(undefined)
    else reject(new KeelsonError('UNAVAILABLE', `the helper in ${namespace} exited with ${code}`))
  })

  return promise
}

/** Connects, and gives the socket to the parent process. */
export async function handOverConnection({ address, port }: ListenEndpoint): Promise<void> {
  const deadline = AbortSignal.timeout(PATIENCE_MS)
  while (!deadline.aborted) {
    // Paused, so that the server's first bytes stay in the kernel for the parent.
    const socket = new Socket().pause().connect(port, address)
    try {
      await once(socket, 'connect', { signal: AbortSignal.timeout(ATTEMPT_MS) })
      await new Promise((resolve) => process.send!('open', socket, {}, resolve))
      break
    } catch {
      socket.destroy()
      await sleep(RETRY_MS)
    }
  }

  process.disconnect!()
}
