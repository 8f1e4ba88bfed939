/**
 * Listens in another network namespace: a helper process opens the socket there, passes it back and
 * exits.
 */
import { spawn } from 'node:child_process'
import { createServer, type Server } from 'node:net'
import { KeelsonError } from '../errors/index.ts'
import { toolPath } from './tools.ts'

/** The endpoint to listen on. */
export interface ListenEndpoint {
  readonly address: string
  readonly port: number
}

/**
 * A server in the network namespace that iproute2 knows by this name. `helper` is a command that
 * calls `handOver` with the same place. Raises UNAVAILABLE with what it says.
 */
export function listenInNamespace(
  namespace: string,
  { address, port }: ListenEndpoint,
  helper: readonly string[],
): Promise<Server> {
  const { promise, reject, resolve } = Promise.withResolvers<Server>()
  const child = spawn('ip', ['netns', 'exec', namespace, ...helper, address, String(port)], {
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    env: { PATH: toolPath() },
  })

  let said = ''
  child.stderr!.setEncoding('utf8').on('data', (text: string) => {
    said = `${said}${text}`.slice(-1_000)
  })
  child.on('message', (_, server) => resolve(server as Server))
  child.on('error', reject)
  child.on('exit', () => {
    const message = `cannot listen on ${address}:${port} in ${namespace}: ${said.trim()}`
    reject(new KeelsonError('UNAVAILABLE', message))
  })

  return promise
}

/** Opens a port, and gives it to the process that has started this one. */
export async function handOver({ address, port }: ListenEndpoint): Promise<void> {
  const { promise, reject, resolve } = Promise.withResolvers<undefined>()
  const server = createServer().on('error', reject)
  server.listen(port, address, () =>
    process.send!('open', server, {}, (error) => (error ? reject(error) : resolve(undefined))),
  )
  await promise

  // What is left open here would keep the process.
  server.close()
  process.disconnect!()
}
