/** The registry of running coordinators: each keeps a record in etcd that expires when it stops. */

import { KVService, LeaseService } from '@keelson/shared/etcd-api'
import type { CoordinatorMember } from '@keelson/shared/model'
import { type Clock, sleep } from '@keelson/shared/runtime'
import type { EtcdClient } from './client.ts'
import { listJson } from './registry.ts'
import { putStep } from './transactions.ts'

const INTERVAL_MS = 3_000
const LEASE_SECONDS = 10n

const prefixOf = ({ prefix }: EtcdClient) => `${prefix}/coordinators/`

/** Keeps a coordinator registered until `signal` aborts, retrying failures. */
export async function registerCoordinator(
  client: EtcdClient,
  clock: Clock,
  describe: () => CoordinatorMember,
  signal: AbortSignal,
): Promise<void> {
  let lease = 0n
  while (!signal.aborted) {
    try {
      // The lease before ends by itself: a new one costs no more than renewing it.
      const { ID } = await client.call(LeaseService.leaseGrant, { TTL: LEASE_SECONDS, ID: 0n })
      const record = describe()
      const key = Buffer.from(prefixOf(client) + record.address)
      const value = Buffer.from(JSON.stringify(record))
      const success = [putStep(key, value, ID)]
      await client.call(KVService.txn, { compare: [], success, failure: [] })
      lease = ID
    } catch {
      // Others see it as gone until a later round works.
    }

    await sleep(clock, INTERVAL_MS, signal).catch(() => undefined)
  }

  await client.call(LeaseService.leaseRevoke, { ID: lease }).catch(() => undefined)
}

/** All coordinators that are there, by address. */
export function listCoordinators(client: EtcdClient): Promise<readonly CoordinatorMember[]> {
  return listJson(client, prefixOf(client))
}
