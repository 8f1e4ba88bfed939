/**
 * Reserves free TCP ports for test programs that cannot pick their own, or need the same one after
 * a restart.
 */
import { createServer, type ListenOptions, type Server } from 'node:net'

/** Below those that the kernel gives to outgoing connections, which may take any at any time. */
const FIRST_PORT = 20_000
const PORTS = 10_000

let tried = (process.pid * 101) % PORTS

/**
 * The first of `count` consecutive free ports on 127.0.0.1. No other call gets them, in any
 * process, until this process ends.
 */
export async function freePort(count = 1): Promise<number> {
  for (let attempt = 0; attempt < PORTS; attempt += count) {
    const first = FIRST_PORT + (tried % (PORTS - count))
    tried += count
    const ports = Array.from({ length: count }, (_, index) => first + index)
    if ((await Promise.all(ports.map(reserve))).every(Boolean)) return first
  }

  throw new Error(`no ${count} ports in a row are free from ${FIRST_PORT} on`)
}

async function reserve(port: number): Promise<boolean> {
  // An abstract socket has one owner and goes with it, however that ends.
  const claim = await listen({ path: `\0keelson-test-port-${port}` })
  claim?.unref()

  const probe = claim && (await listen({ port, host: '127.0.0.1' }))
  if (!probe) return false

  await new Promise((resolve) => probe.close(resolve))
  return true
}

function listen(where: ListenOptions): Promise<Server | undefined> {
  return new Promise((resolve) => {
    const server = createServer().once('error', () => resolve(undefined))
    server.listen(where, () => resolve(server))
  })
}
