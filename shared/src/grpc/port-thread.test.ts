import { once } from 'node:events'
import { Worker } from 'node:worker_threads'
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { startPortThread } from '../port/index.ts'
import { createCertificateSource } from './certificates.ts'
import { callStream, callUnary, openSession } from './client.ts'
import { collect, createTestCluster, type TestCluster, TestService } from './fixture.ts'

const PATIENCE = { timeout: 120_000 }

let cluster: TestCluster

beforeAll(async () => {
  cluster = await createTestCluster()
})

afterAll(() => cluster.close())

const onThread = () => ({ port: startPortThread({ debug: () => undefined }) })

it("a listener thread forwards calls, streams and sessions with the caller's identity", async () => {
  const { address } = await cluster.start(
    {
      say: async (_, { identity }) => identity,
      async *count(most) {
        for (let n = 0; n < most; n++) yield { n }
      },
      chat: (session) => session.each((said) => session.send(`${said}!`)),
    },
    onThread(),
  )

  const pair = await cluster.agentCertificate('n1')
  const certificates = createCertificateSource(cluster.authority.certificatePem, pair)
  const channel = cluster.channel({ servers: [address], certificates })
  expect(await callUnary(channel, TestService.say, '')).toEqual({ kind: 'node', node: 'n1' })

  const numbers = Array.from({ length: 200 }, (_, n) => n)
  const counted = await collect(callStream(channel, TestService.count, numbers.length))
  expect(counted).toEqual(numbers.map((n) => ({ n })))

  const session = await openSession(channel, TestService.chat)
  const heard: string[] = []
  const hearing = session.each(async (said) => void heard.push(said))
  for (const n of numbers) await session.send(`ü${n}`)
  session.close()
  await hearing
  expect(heard).toEqual(numbers.map((n) => `ü${n}!`))
})

/** Pings on and on, and counts the answers. */
const PINGER = `
const { address, ca, answers } = require('node:worker_threads').workerData
const session = require('node:http2').connect('https://' + address, { ca })
const ping = () => session.ping((error) => {
  if (error) return
  Atomics.add(answers, 0, 1)
  setTimeout(ping, 50)
})
session.on('connect', ping).on('error', () => undefined)
`

it('a listener thread answers no pings while the main thread hangs, and reports the lag', async () => {
  const { address, server } = await cluster.start({}, onThread())
  const answers = new Int32Array(new SharedArrayBuffer(4))
  const count = () => Atomics.load(answers, 0)
  const workerData = { address, answers, ca: cluster.authority.certificatePem }
  await using pinger = new Worker(PINGER, { eval: true, workerData })
  await once(pinger, 'online')
  await vi.waitUntil(() => count() > 30 && server.behindMs() < 3_000, PATIENCE)

  const hang = (ms: number) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)
  let [before, rounds] = [-1, 0]
  for (; rounds < 60 && !(before === count() && server.behindMs() > 3_000); rounds++) {
    before = count()
    hang(1_000)
  }

  expect(rounds).toBeLessThan(60)
  await vi.waitUntil(() => count() > before && server.behindMs() < 3_000, PATIENCE)
}, 400_000)
