/**
 * The control socket of a running simulation: a Unix socket in its directory, with one JSON line
 * each way. Anyone with access to the directory can power nodes off.
 */
import { once } from 'node:events'
import { chmod, rm } from 'node:fs/promises'
import { createConnection, createServer, type Socket } from 'node:net'
import { join, relative } from 'node:path'
import { createInterface } from 'node:readline'
import { type Code, KeelsonError } from '@keelson/shared/errors'
import { isHardwareFault } from './hardware-faults.ts'
import type { SimulatedNode, SimulatedNodeState } from './node.ts'
import type { NodeCommand } from './options.ts'

/** What can be asked for. */
export type ControlRequest =
  { readonly command: 'list' } | { readonly command: NodeCommand; readonly host: string }

type ControlReply =
  | { readonly ok: true; readonly hosts: readonly SimulatedNodeState[] }
  | { readonly ok: false; readonly code: Code; readonly message: string }

/** An open control socket. */
export interface ControlServer {
  close(): Promise<void>
}

/** Longest path of a unix socket. */
const PATH_BYTES = 107

/** Opens the socket. Raises FAILED_PRECONDITION when its path is too long. */
export async function openControl(
  directory: string,
  nodes: readonly SimulatedNode[],
): Promise<ControlServer> {
  const path = socketPath(directory)
  // What a killed simulation left behind; the directory's lock says that it is gone.
  await rm(path, { force: true })

  const server = createServer((socket) => void serve(socket, nodes))
  server.listen(path)
  await once(server, 'listening')
  await chmod(path, 0o600)
  return {
    async close() {
      server.close()
      await rm(path, { force: true })
    },
  }
}

/** Asks the simulation that runs in `directory`. Raises UNAVAILABLE when there is none. */
export async function sendControlRequest(
  directory: string,
  request: ControlRequest,
): Promise<readonly SimulatedNodeState[]> {
  const socket = createConnection(socketPath(directory))
  try {
    await once(socket, 'connect')
    socket.write(`${JSON.stringify(request)}\n`)

    for await (const line of createInterface(socket)) {
      const reply = JSON.parse(line) as ControlReply
      if (reply.ok) return reply.hosts
      throw new KeelsonError(reply.code, reply.message)
    }

    throw new KeelsonError('UNAVAILABLE', 'the simulation ended before it answered')
  } catch (cause) {
    throw KeelsonError.from(cause, 'UNAVAILABLE', `no simulation runs in ${directory}`)
  } finally {
    socket.destroy()
  }
}

/** The shorter of the two ways to say where the socket is. */
function socketPath(directory: string): string {
  const absolute = join(directory, 'sim.sock')
  const near = relative(process.cwd(), absolute)
  const path = near.length < absolute.length ? near : absolute
  if (Buffer.byteLength(path) <= PATH_BYTES) return path
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `the path of a socket has at most ${PATH_BYTES} bytes, ${path} has ${Buffer.byteLength(path)}`,
    { details: ['choose a shorter --data'] },
  )
}

async function serve(socket: Socket, nodes: readonly SimulatedNode[]): Promise<void> {
  socket.on('error', () => socket.destroy())

  for await (const line of createInterface(socket)) {
    const reply = await answer(line, nodes)
    socket.end(`${JSON.stringify(reply)}\n`)
    return
  }
}

async function answer(line: string, nodes: readonly SimulatedNode[]): Promise<ControlReply> {
  try {
    const request = JSON.parse(line) as ControlRequest
    const chosen = request.command === 'list' ? nodes : [find(nodes, request.host)]
    for (const node of chosen) {
      if (request.command === 'stop') await node.stop()
      if (request.command === 'start') await node.start()
      if (request.command === 'mend') node.mend()
      if (isHardwareFault(request.command)) node.injectFault(request.command)
    }

    return { ok: true, hosts: chosen.map((node) => node.state()) }
  } catch (error) {
    const { code, message } = KeelsonError.from(error, 'INTERNAL', 'the simulation failed')
    return { ok: false, code, message }
  }
}

function find(nodes: readonly SimulatedNode[], name: string): SimulatedNode {
  const node = nodes.find((candidate) => candidate.name === name)
  if (node) return node
  throw new KeelsonError('NOT_FOUND', `there is no simulated node "${name}"`)
}
