/** Connects to the SSH port of a KubeVirt guest, at the address of its pod. */
import { once } from 'node:events'
import { connect } from 'node:net'
import type { CommandRunner } from '@keelson/shared/exec'
import type { DialSsh } from './dialer.ts'

const SSH_PORT = 22
const CONNECT_MS = 10_000
const COMMAND_MS = 30_000

/** The PID of the QEMU that is the only writer of a volume, if there is one. */
export type FindGuest = (volume: string) => Promise<number | undefined>

/**
 * Wraps an SSH dialer so that it also reaches KubeVirt guests, whose targets name a `guestVolume`.
 * The QEMU that writes that volume identifies the pod, and the connection goes to the pod's
 * address.
 */
export function withPodNetwork(
  dial: DialSsh,
  runner: CommandRunner,
  findGuest: FindGuest,
): DialSsh {
  return async (target, signal, use) => {
    if (!target.guestVolume) return dial(target, signal, use)

    const pid = await findGuest(target.guestVolume)
    const address = pid && (await podAddress(runner, pid))
    if (!address) return

    const socket = connect(SSH_PORT, address)
    const deadline = AbortSignal.any([signal, AbortSignal.timeout(CONNECT_MS)])
    try {
      // A failed connection is not an error: the coordinator retries while the guest boots.
      const isConnected = await once(socket, 'connect', { signal: deadline }).catch(() => false)
      if (isConnected) await use(socket)
    } finally {
      socket.destroy()
    }
  }
}

/**
 * Reads the IP address of the pod that runs the process `pid`. KubeVirt passes that address to the
 * guest, and also keeps it on the pod's `eth0`.
 */
async function podAddress(runner: CommandRunner, pid: number): Promise<string | undefined> {
  const show = ['ip', '-oneline', 'address', 'show', 'dev', 'eth0', 'scope', 'global']
  const { stdout } = await runner.run({
    file: 'nsenter',
    args: [`--target=${pid}`, '--net', ...show],
    timeoutMs: COMMAND_MS,
  })

  return / inet6? ([\da-f.:]+)/.exec(stdout)?.[1]
}
