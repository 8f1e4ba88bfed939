import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createLogger } from '@keelson/shared/logging'
import { systemRng } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import { expect, it, onTestFinished, vi } from 'vitest'
import type { PeerVerdict } from '../reconcile/index.ts'
import { createKubeVirtFencer, WATCHDOG_MS } from './kubevirt-watchdog.ts'

/** A process with QEMU's name argument that has a device open. */
async function guest(name: string, device: string, isInPod = true): Promise<ChildProcess> {
  const script = `printf qemu-kvm >/proc/self/comm; exec 7<${device}; echo; read line`
  const qemu = ['sh', '-c', script, 'qemu', '-name', `guest=${name},`]
  const child = spawn('unshare', [...(isInPod ? ['--pid', '--kill-child'] : []), ...qemu])
  onTestFinished(() => void child.kill('SIGKILL'))
  await once(child.stdout, 'data')
  return child
}

it('kills a KubeVirt VM if its volume lacks quorum for the whole timeout and no coordinator is connected, and spares other VMs', async () => {
  const [writer] = await Promise.all([
    guest('tenant-shop_web', '/dev/full'),
    guest('tenant-shop_other-disk', '/dev/zero'),
    guest('not-kubevirt', '/dev/full'),
    guest('on_host', '/dev/full', false),
  ])

  const exited = once(writer, 'exit')
  const clock = createFakeClock({ now: 0 })
  const log = createLogger({ process: 'agent', level: 'silent' })
  const kills = vi.spyOn(log, 'warn')
  let node = { peerVerdict: 'Given' as PeerVerdict, isCoordinatorConnected: false }
  const pass = createKubeVirtFencer({
    clock,
    log,
    rng: systemRng,
    deviceOf: () => '/dev/full',
    cluster: {
      isCoordinatorConnected: () => node.isCoordinatorConnected,
      standings: () =>
        new Map([['root', { peerVerdict: node.peerVerdict, isUsable: true, sizeBytes: 1 }]]),
    },
  })

  async function killsAfter(
    ms: number,
    peerVerdict: PeerVerdict,
    isCoordinatorConnected = false,
  ): Promise<number> {
    node = { peerVerdict, isCoordinatorConnected }
    await clock.advance(ms)
    await pass()
    return kills.mock.calls.length
  }

  expect(await killsAfter(0, 'Refused')).toBe(0)

  // Regaining quorum restarts the timer.
  expect(await killsAfter(WATCHDOG_MS, 'Given')).toBe(0)
  expect(await killsAfter(0, 'Refused')).toBe(0)
  expect(await killsAfter(WATCHDOG_MS - 1, 'Refused')).toBe(0)
  expect(await killsAfter(1, 'Refused', true)).toBe(0)
  expect(await killsAfter(0, 'Refused')).toBe(1)
  await exited
})
