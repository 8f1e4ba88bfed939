/** A gRPC client that knows only a standby, with real etcd. */
import { connect, createServer } from 'node:net'
import { pipeline } from 'node:stream'
import * as api from '@keelson/shared/api'
import { type Services, servicesOf } from '@keelson/shared/client'
import { type Channel, callUnary, createChannel, openSession } from '@keelson/shared/grpc'
import { freePort } from '@keelson/shared/testing'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { startEtcd } from '../store/etcd/fixture.ts'
import type { Coordinator } from './coordinator.ts'
import { createCoordinatorTestbed } from './coordinator-fixture.ts'

const CLIENT_ADDRESS = '127.0.0.9'
const site = createCoordinatorTestbed()
const cleanup = new AsyncDisposableStack()
let stopLeader: () => Promise<void>
let standby: Promise<Coordinator>
let channelOf: (token: string | undefined, acceptsForwarding?: boolean) => Channel
let admin: string

const clientOf = (...args: Parameters<typeof channelOf>): Services =>
  servicesOf({ channel: channelOf(...args), timeoutMs: 120_000, onInterruption: () => undefined })

const classNamed = (name: string) => ({ name, spec: { replicas: 1 } })

beforeAll(async () => {
  cleanup.defer(site.remove)
  const etcd = cleanup.use(await startEtcd())
  const [first, port, proxyPort] = [await freePort(), await freePort(), await freePort()]
  const flags = ['--store', `etcd://${etcd.endpoint}/calls`, '--listen']
  const context = ['--cli-context', site.contextFile]
  const leader = await site.start('leader', ...flags, `127.0.0.1:${first}`, ...context)
  let stopped: Promise<void> | undefined
  stopLeader = () => (stopped ??= leader.stop())
  standby = site.start('standby', ...flags, `127.0.0.1:${port}`)
  cleanup.defer(() => stopLeader().then(async () => (await standby).stop()))

  // Gives the client another address than the coordinators.
  const proxy = createServer((socket) => {
    const upstream = connect({ host: '127.0.0.1', port, localAddress: CLIENT_ADDRESS })
    pipeline(socket, upstream, socket, () => undefined)
  }).listen(proxyPort, '127.0.0.1')

  cleanup.defer(() => void proxy.close())

  const credentials = await site.readContext()
  admin = credentials.admin

  const target = { servers: [`127.0.0.1:${proxyPort}`], authorityPem: credentials.ca }
  channelOf = (token, acceptsForwarding = true) =>
    cleanup.adopt(createChannel({ ...target, acceptsForwarding, ...(token && { token }) }), (one) =>
      one.close(),
    )
})
afterAll(() => cleanup.disposeAsync())

it("a standby coordinator serves a client's calls once it knows which coordinator is the leader", async () => {
  const { volumes } = clientOf(admin)
  await expect.poll(() => volumes.listVolumes()).toMatchObject({ volumes: [] })
})

it('a forwarded call is authorized and audited as the original client', async () => {
  const { audit, cluster } = clientOf(admin)
  const { token } = await cluster.createUserToken({ user: 'eve', role: api.Role.ROLE_VIEWER })
  const create = (by?: string) => clientOf(by).storageClasses.createStorageClass(classNamed('a'))
  await expect(create()).rejects.toMatchObject({ code: 'UNAUTHENTICATED' })
  await expect(create(token)).rejects.toMatchObject({ code: 'PERMISSION_DENIED' })
  await create(admin)

  async function callers(): Promise<string[]> {
    const { entries } = await audit.listAuditEntries({ method: 'CreateStorageClass' })
    return entries.map(({ address, role }) => `${role}@${address}`).sort()
  }

  await expect
    .poll(callers)
    .toEqual(['', 'admin', 'viewer'].map((role) => `${role}@${CLIENT_ADDRESS}`))
})

it('a standby coordinator relays error details and gRPC reflection from the leader, but answers health checks itself', async () => {
  const request = { name: 'data', spec: { sizeBytes: 2n ** 30n, replicas: 1 } }
  await expect(clientOf(admin).volumes.createVolume(request)).rejects.toMatchObject({
    reason: 'not-placeable',
  })

  const { serverReflectionInfo } = api.ServerReflectionService
  const session = await openSession(channelOf(admin), serverReflectionInfo)
  session.offer(api.ServerReflectionRequest.fromJSON({ listServices: '*' }))

  const { value } = await session[Symbol.asyncIterator]().next()
  expect(JSON.stringify(value)).toContain('keelson.v1.VolumeService')
  session.close()
  expect(await callUnary(channelOf(undefined), api.HealthService.check, { service: '' })).toEqual({
    status: api.HealthCheckResponse_ServingStatus.NOT_SERVING,
  })
})

it('a standby coordinator refuses calls instead of forwarding them if the client does its own leader discovery', async () => {
  await expect(clientOf(admin, false).volumes.listVolumes()).rejects.toThrow('is a standby')
})

it('a client keeps its watch and its idempotency keys when the standby takes over', async () => {
  const { storageClasses } = clientOf(admin)
  // More than the flow control window.
  const names = Array.from({ length: 80 }, (_, index) => `c${index}`)
  await Promise.all(names.map((name) => storageClasses.createStorageClass(classNamed(name))))

  const remove = () => storageClasses.deleteStorageClass({ name: 'c0' }, { idempotencyKey: 'k' })
  await remove()

  const seen = new Set<string | undefined>()
  for await (const { storageClass, type } of storageClasses.watchStorageClasses()) {
    if (type === api.WatchType.WATCH_TYPE_DELETED) break

    const isFirstBookmark = !storageClass && !seen.has(undefined)
    seen.add(storageClass?.meta?.name)
    if (!isFirstBookmark) continue

    expect([...seen]).toEqual(expect.arrayContaining(names.slice(1)))
    await stopLeader()
    await standby
    await storageClasses.deleteStorageClass({ name: 'c1' })
  }

  expect(await remove()).toEqual({})
})
