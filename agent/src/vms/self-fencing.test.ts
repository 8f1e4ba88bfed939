import { type ChildProcess, spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { KEEPALIVE } from '@keelson/shared/grpc'
import { createLogger } from '@keelson/shared/logging'
import { SESSION_DETECTION_MS } from '@keelson/shared/node-items'
import { createFakeClock } from '@keelson/shared/testing'
import { expect, it, onTestFinished } from 'vitest'
import { openVmRecordStore } from './records.ts'
import { createSelfFencing } from './self-fencing.ts'
import type { VmSpec } from './spec.ts'
import { createFencingHost, type Lease } from './watchdog/index.ts'

/** A stopped process with QEMU's name and name argument. */
async function hungGuest({ afterMs = 30_000, isForeign = false, volumes = ['lost'] } = {}) {
  const uid: string = randomUUID()
  const script = 'printf qemu-system-x86 >/proc/self/comm; echo; kill -STOP $$'
  const process = spawn('sh', ['-c', script, `guest=${uid},debug-threads=on`])
  onTestFinished(() => void process.kill('SIGKILL'))
  await once(process.stdout, 'data')

  const desired = { spec: { failover: { afterMs, revision: 1 } } as VmSpec }
  return { uid, process, desired, isForeign, volumes }
}

function startNode(
  guests: readonly Awaited<ReturnType<typeof hungGuest>>[],
  isCoordinatorConnected: boolean,
) {
  const clock = createFakeClock({ now: 0 })
  const node = { clock, stalledMs: 0, leases: [] as Lease[] }
  const vms = new Map(guests.map((guest) => [guest.uid, guest]))

  const fencing = createSelfFencing(vms, {
    clock,
    log: createLogger({ process: 'agent', level: 'silent' }),
    host: {
      ...createFencingHost('/nonexistent', '/'),
      now: () => clock.now() + node.stalledMs,
      publish: (lease) => node.leases.push(lease),
    },
    cluster: {
      isCoordinatorConnected: () => isCoordinatorConnected,
      standings: () =>
        new Map([['lost', { peerVerdict: 'Refused', isUsable: true, sizeBytes: 1 }]]),
      findApart: async () => undefined,
    },
    permissions: { replicatedVolumesOf: (uid) => vms.get(uid)!.volumes },
    records: openVmRecordStore('/nonexistent'),
    run: () => new Promise(() => undefined),
    onNews: () => undefined,
  })

  onTestFinished(fencing.stop)
  fencing.renew()
  return node
}

it("self-fencing kills only the VMs whose timeout has expired, even if the VMs hang and the agent's work queue is blocked", async () => {
  const spared = await Promise.all([
    hungGuest({ afterMs: 60_000 }),
    hungGuest({ volumes: ['healthy'] }),
    hungGuest({ volumes: [] }),
    hungGuest({ isForeign: true }),
  ])

  const overdue = await Promise.all(Array.from({ length: 6 }, () => hungGuest()))

  await startNode([...spared, ...overdue], false).clock.advance(20_000)

  const signalOf = ({ process }: { process: ChildProcess }): string | null => process.signalCode
  await expect.poll(() => overdue.map(signalOf)).toEqual(overdue.map(() => 'SIGKILL'))
  expect(spared.map(signalOf)).toEqual([null, null, null, null])
})

it('an agent that was stalled does not tell the watchdog that the coordinator is connected until the keepalive timeout has passed', async () => {
  const node = startNode([await hungGuest({ volumes: ['healthy'] })], true)

  node.stalledMs = 15_000
  await node.clock.advance(KEEPALIVE.idleMs + KEEPALIVE.timeoutMs)
  expect(node.leases.at(-1)!.connectedAt).toBe(0)

  await node.clock.advance(SESSION_DETECTION_MS)
  expect(node.leases.at(-1)!.connectedAt).toBe(node.leases.at(-1)!.writtenAt)
})
