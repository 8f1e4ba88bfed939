/**
 * The durable list of coordinators. It is kept outside the cluster state, because standbys write to
 * it and because a backup may be restored on other servers.
 */
import { KVService } from '@keelson/shared/etcd-api'
import { sameData } from '@keelson/shared/model'
import type { RegisteredCoordinator } from '../store.ts'
import type { EtcdClient } from './client.ts'
import { prefixRangeEnd, putStep, rangeRequest } from './transactions.ts'

const prefixOf = ({ prefix }: EtcdClient): string => `${prefix}/registry/`

/** All registered coordinators, sorted by address. */
export function listRegistered(client: EtcdClient): Promise<readonly RegisteredCoordinator[]> {
  return listJson(client, prefixOf(client))
}

/** The JSON values of all keys with a prefix, sorted by key. */
export async function listJson<T>(client: EtcdClient, prefix: string): Promise<readonly T[]> {
  const range = rangeRequest(prefix, { rangeEnd: prefixRangeEnd(prefix) })
  const { kvs } = await client.call(KVService.range, range)
  return kvs.map(({ value }) => JSON.parse(value.toString('utf8')) as T)
}

/** Writes the coordinator's record unless it is up to date, and returns the whole list. */
export async function register(
  client: EtcdClient,
  own: RegisteredCoordinator,
): Promise<readonly RegisteredCoordinator[]> {
  const all = await listRegistered(client)
  if (all.some((one) => sameData(one, own))) return all

  const put = putStep(Buffer.from(prefixOf(client) + own.address), Buffer.from(JSON.stringify(own)))
  await client.call(KVService.txn, { compare: [], success: [put], failure: [] })
  return listRegistered(client)
}

/** Removes a record, if it exists. */
export async function unregister(client: EtcdClient, address: string): Promise<void> {
  const value = { key: Buffer.from(prefixOf(client) + address), rangeEnd: Buffer.alloc(0) }
  const request = { $case: 'requestDeleteRange', value } as const
  await client.call(KVService.txn, { compare: [], success: [{ request }], failure: [] })
}
