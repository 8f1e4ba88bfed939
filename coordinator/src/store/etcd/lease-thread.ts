/**
 * The worker thread that renews the leader lease while the main thread is alive; see `lease.ts`.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { workerData } from 'node:worker_threads'
import { createEtcdClient } from './client.ts'
import { dualClockNow, type LeaseThreadOptions, tryRenewLease } from './lease.ts'

/** A coordinator that is silent for so many leases is not busy: it hangs. */
const PATIENCE = 3

const { etcd, lease, leaseMs, port } = workerData as LeaseThreadOptions
let heardAt = performance.now()
port.on('message', () => {
  heardAt = performance.now()
})

const client = await createEtcdClient(etcd)
const { signal } = new AbortController()
for (;;) {
  const sent = dualClockNow()
  const isAlive = performance.now() - heardAt < PATIENCE * leaseMs
  // It waits longer for an answer than the coordinator, which turns to another member meanwhile.
  if (isAlive && (await tryRenewLease(client, lease, leaseMs / 2, signal))) port.postMessage(sent)

  await delay(leaseMs / 8)
}
