/** The audit log of real coordinators on etcd, through the JSON gateway. */
import { hash } from 'node:crypto'
import { json } from 'node:stream/consumers'
import { freePort } from '@keelson/shared/testing'
import { expect, it, onTestFinished } from 'vitest'
import { startEtcd } from '../store/etcd/fixture.ts'
import { createCoordinatorTestbed, send } from './coordinator-fixture.ts'

const CLIENT = '127.0.0.9'

it('the audit log records the original client of a forwarded call, and keeps its entries across a leader change', async () => {
  const site = createCoordinatorTestbed()
  onTestFinished(site.remove)

  await using etcd = await startEtcd()
  const [first, second] = [await freePort(), await freePort()]
  const flags = ['--store', `etcd://${etcd.endpoint}/audit`, '--listen']
  const leader = await site.start(
    'a',
    ...flags,
    `127.0.0.1:${first}`,
    '--cli-context',
    site.contextFile,
  )

  const { admin, ca } = await site.readContext()
  const next = site.start('b', ...flags, `127.0.0.1:${second}`)

  async function call(port: number, method: string, body: object, token = admin): Promise<unknown> {
    const headers = {
      ...(token && { authorization: `Bearer ${token}` }),
      'keelson-client': `192.0.2.66 ${'0'.repeat(64)}`,
      'x-forwarded-for': '192.0.2.66',
    }

    const url = `https://127.0.0.1:${port}/keelson.v1.${method}`
    return json(await send(url, { ca, headers, localAddress: CLIENT }, body))
  }

  await expect.poll(() => call(second, 'ClusterService/GetIdentity', {})).toHaveProperty('user')

  await call(first, 'TenantService/CreateTenant', { name: 'direct', spec: { quota: {} } })
  await call(second, 'TenantService/CreateTenant', { name: 'forwarded', spec: { quota: {} } })

  const tokenId = admin.split('.')[1]
  await call(second, 'NodeService/ListNodes', {}, `kut.${tokenId}.${'0'.repeat(64)}`)
  await call(second, 'ClusterService/SignIn', { token: admin }, '')

  const file = { sha256: hash('sha256', 'aaaa'), sizeBytes: 4, data: btoa('a') }
  for (const offsetBytes of [0, 1, 2, 3]) {
    await call(second, 'ImageService/UploadImageFile', { ...file, offsetBytes })
  }

  await leader.stop()

  const successor = await next
  const listed = await call(second, 'AuditService/ListAuditEntries', { address: CLIENT })
  await successor.stop()

  expect(listed).toMatchObject({
    entries: [
      { actor: 'user/admin', tokenId, target: 'direct', code: 'OK' },
      { actor: 'user/admin', tokenId, target: 'forwarded', code: 'OK' },
      { actor: 'anonymous', tokenId, method: 'ListNodes', code: 'UNAUTHENTICATED' },
      { actor: 'user/admin', role: 'admin', method: 'SignIn', code: 'OK' },
      { method: 'UploadImageFile', parameters: 'sizeBytes=4', code: 'OK' },
      { method: 'UploadImageFile', parameters: 'sizeBytes=4 offsetBytes=3', code: 'OK' },
    ],
  })
  expect(JSON.stringify(listed)).not.toContain(admin.split('.')[2])
})
