/** The store over etcd keeps its promises, and writes nothing twice, on a network that fails. */
import { systemRng } from '@keelson/shared/runtime'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { storeConformance } from '../../coordinator/src/store/conformance.ts'
import { createEtcdClient } from '../../coordinator/src/store/etcd/client.ts'
import {
  openEtcdFixture,
  startEtcd,
  type TestEtcd,
} from '../../coordinator/src/store/etcd/fixture.ts'
import { readMembership } from '../../coordinator/src/store/etcd/members.ts'
import { type Link, openLink } from './link.ts'

let etcd: TestEtcd
let link: Link
let count = 0
beforeAll(async () => {
  etcd = await startEtcd()
  const { next } = systemRng
  link = await openLink(Number(etcd.endpoint.split(':')[1]), () => ({
    delayMs: next() < 0.1 ? next() * 20 : 0,
    // An answer that is lost is the worst case: what was asked for has happened.
    breaks: next() < 0.01,
  }))
})
afterAll(async () => {
  link.close()
  await etcd[Symbol.asyncDispose]()
})

storeConformance('the etcd engine on a bad network', async () => {
  const endpoints = [`127.0.0.1:${link.port}`]
  const client = await createEtcdClient({ endpoints, prefix: `/bad-${++count}` })
  const fixture = await openEtcdFixture(client)
  return {
    ...fixture,
    async dispose() {
      await fixture.dispose()
      client.close()
    },
  }
})

it('does not report an etcd member as down because one connection to it breaks', async () => {
  let breaksLeft = 0
  const flaky = await openLink(Number(etcd.endpoint.split(':')[1]), () => ({
    delayMs: 0,
    breaks: breaksLeft-- > 0,
  }))

  const client = await createEtcdClient({ endpoints: [`127.0.0.1:${flaky.port}`] })
  onTestFinished(() => {
    client.close()
    flaky.close()
  })
  await readMembership(client)

  breaksLeft = 1
  const { members, voters } = await readMembership(client)

  expect(members).toMatchObject([{ leader: true, problem: '' }])
  expect(voters).toMatchObject([{ isDown: false }])
})
