/** Waits until the state that comes from kernel events is no older than the present. */
import { KeelsonError } from '@keelson/shared/errors'
import { isLinked, sameData } from '@keelson/shared/model'
import type { KernelResource } from './state.ts'
import type { KernelWatch } from './watch.ts'

const READINGS = 10
const WAIT_MS = 500

/**
 * Resolves when the events show a state that was read from the kernel during this call. Throws
 * UNAVAILABLE if they never do.
 */
export async function catchUp(
  watch: Pick<KernelWatch, 'find' | 'read' | 'until'>,
  name: string,
  signal?: AbortSignal,
): Promise<void> {
  // The state may move on before its events arrive, so each wait starts with a new reading.
  for (let reading = 0; reading < READINGS; reading++) {
    const present = summarize(await watch.read(name))
    const hasCaughtUp = (): boolean => sameData(summarize(watch.find(name)), present)
    if (await watch.until(hasCaughtUp, WAIT_MS, signal)) return
  }

  throw new KeelsonError('UNAVAILABLE', `DRBD's events for volume ${name} lag behind its state`)
}

/** What decides who can write to which disks. Counters have no events, and are left out. */
function summarize(kernel: KernelResource | undefined): unknown {
  if (kernel === undefined) return undefined

  const { device, role, suspended } = kernel
  const linked = kernel.peers
    .filter(isLinked)
    .map((peer) => `${peer.name} ${peer.role} ${peer.disk}`)

  return [role, device?.disk, device?.quorum, suspended.includes('fencing'), linked.sort()]
}
