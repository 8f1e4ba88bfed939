import { once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import { ListVolumesResponse, Volume, WatchType, WatchVolumesResponse } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { createFakeCluster, type FakeCluster, TOKEN } from '../testing/index.ts'
import { connect } from './connect.ts'

let cluster: FakeCluster
let authority: string

beforeAll(async () => {
  cluster = await createFakeCluster()
  authority = await readFile(join(cluster.directory, 'ca.pem'), 'utf8')
})
afterAll(async () => {
  ending.close()
  await cluster.close()
})

/** A server that hangs up on everybody, as a coordinator that is about to end. */
const ending = createServer((socket) => socket.destroy())
const volume = (name: string) => Volume.fromPartial({ meta: { name } })

it('the client library fails over to a reachable coordinator, and fills in defaults for omitted request fields', async () => {
  const asked: unknown[] = []
  cluster.services.volumes = {
    async listVolumes(request) {
      asked.push(request)
      return ListVolumesResponse.fromPartial({ volumes: [volume('data')] })
    },
  }
  await once(ending.listen(0, '127.0.0.1'), 'listening')

  const servers = [`127.0.0.1:${(ending.address() as AddressInfo).port}`, cluster.address]
  using keelson = await connect({ servers, authority, token: TOKEN })
  const { volumes } = await keelson.volumes.listVolumes({ pageSize: 5 })
  expect(volumes.map(({ meta }) => meta?.name)).toEqual(['data'])
  expect(asked).toMatchObject([{ pageSize: 5, pageToken: '', labelSelector: '' }])
})

it('the client library connects using a context file, and throws API errors with their code and details', async () => {
  const configFile = join(cluster.directory, 'config.yaml')
  const context = { name: 'other', servers: [cluster.address], authority, token: TOKEN }
  await writeFile(configFile, JSON.stringify({ contexts: [context] }), { mode: 0o600 })

  const refusal = { reason: 'in-use', details: ['vm/web has it'] } as const
  cluster.services.volumes = {
    deleteVolume: () => Promise.reject(new KeelsonError('FAILED_PRECONDITION', 'no', refusal)),
  }

  using keelson = await connect({ configFile, context: 'other' })
  const deleting = keelson.volumes.deleteVolume({ name: 'data' })
  await expect(deleting).rejects.toMatchObject({ code: 'FAILED_PRECONDITION', ...refusal })
  await expect(connect({ configFile: `${configFile}.none` })).rejects.toMatchObject({
    code: 'INVALID_ARGUMENT',
  })
})

it('the client library resumes a watch from the last resource version after losing its coordinator', async () => {
  const from: bigint[] = []
  const told: string[] = []
  const step = (type: WatchType, resourceVersion: bigint, name?: string) =>
    WatchVolumesResponse.fromPartial({
      type,
      resourceVersion,
      ...(name && { volume: volume(name) }),
    })

  cluster.services.volumes = {
    async *watchVolumes({ resourceVersion }) {
      from.push(resourceVersion)

      if (resourceVersion > 0n) {
        yield step(WatchType.WATCH_TYPE_ADDED, 8n, 'late')
      } else {
        yield step(WatchType.WATCH_TYPE_ADDED, 7n, 'early')
        yield step(WatchType.WATCH_TYPE_BOOKMARK, 7n)
        throw new KeelsonError('UNAVAILABLE', 'another one leads')
      }
    },
  }

  using keelson = await connect({
    servers: [cluster.address],
    authority,
    token: TOKEN,
    onInterruption: ({ message }) => told.push(message),
  })
  const seen: (string | undefined)[] = []
  for await (const each of keelson.volumes.watchVolumes()) seen.push(each.volume?.meta?.name)
  expect(seen).toEqual(['early', undefined, 'late'])
  expect(from).toEqual([0n, 7n])
  expect(told).toEqual([expect.stringContaining('another one leads')])
})
