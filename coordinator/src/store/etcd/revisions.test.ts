import { KeelsonError } from '@keelson/shared/errors'
import { describe, expect, it } from 'vitest'
import type { EtcdClient } from './client.ts'
import { findEtcdRevision } from './revisions.ts'
import { etcdKeyLayout } from './transactions.ts'

/** An etcd at revision 100 that wrote a transaction of the store with each even one. */
function etcd(knows: (at: number) => boolean): EtcdClient {
  const call = async (_: unknown, { revision }: { revision: bigint }) => {
    const at = Number(revision) || 100
    if (!knows(at)) throw new KeelsonError('OUT_OF_RANGE', `revision ${at} is not there`)

    const value = JSON.stringify({ revision: Math.floor(at / 2), mark: '', removed: {} })
    return { header: { revision: 100n }, kvs: [{ version: 1n, value: Buffer.from(value) }] }
  }

  return { call } as unknown as EtcdClient
}

describe('looking up the etcd revision that corresponds to a Keelson store revision', () => {
  const find = (client: EtcdClient, revision: number) =>
    findEtcdRevision(client, etcdKeyLayout('/keelson'), revision)

  it('succeeds if etcd has not compacted that revision', async () => {
    expect(
      await find(
        etcd(() => true),
        30,
      ),
    ).toBe(60)
    expect(
      await find(
        etcd((at) => at >= 59),
        30,
      ),
    ).toBe(60)
    expect(
      await find(
        etcd(() => true),
        51,
      ),
    ).toBe(101)
  })

  it('fails with "compacted" if etcd has compacted the preceding revision', async () => {
    const gone = { code: 'OUT_OF_RANGE', reason: 'compacted' }
    await expect(
      find(
        etcd((at) => at >= 60),
        30,
      ),
    ).rejects.toMatchObject(gone)
  })

  it('fails with "compacted" instead of returning a wrong revision when a lagging etcd member answers', async () => {
    let asked = 0
    // The third question goes to a member that has come to 70 only.
    const client = etcd((at) => ++asked !== 3 || at <= 70)
    await expect(find(client, 30)).rejects.toMatchObject({ reason: 'compacted' })
  })
})
