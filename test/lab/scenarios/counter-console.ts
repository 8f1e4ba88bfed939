/** Reads the serial console of the guest in counter.s from outside its node. */
import { connect } from 'node:net'
import { createInterface } from 'node:readline'
import { expect } from 'vitest'
import type { LabHost } from '../index.ts'

/**
 * Starts reading through one of the lab's `openPorts`. The result waits until the node is off, and
 * returns the last count whose write the guest had acknowledged.
 */
export async function followCounter(host: LabHost, port: number): Promise<() => Promise<number>> {
  await host.ok(
    `socat -U TCP-LISTEN:${port} UNIX:$(echo /run/keelson/machines/*.console) &>/dev/null &`,
  )
  await host.waitFor(`ss -Hltn sport ${port} | grep .`)

  const socket = connect(host.portTo(port), '127.0.0.1')
  const closed = new Promise((resolve) => socket.on('close', resolve))

  let count = 0
  const lines = createInterface(socket)
  lines.on('line', (line) => {
    if (/^[0-7]{11}$/.test(line)) count = Number.parseInt(line, 8)
  })

  // A power cut can reset the connection.
  lines.on('error', () => socket.destroy())

  await expect.poll(() => count).toBeGreaterThan(0)
  return () => closed.then(() => count)
}
