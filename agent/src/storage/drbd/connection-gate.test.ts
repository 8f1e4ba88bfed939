import { createFakeClock } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { planGatedPaths, startConnectionGate } from './connection-gate.ts'
import { type DrbdContext, newRecord } from './context.ts'
import type { KernelResource } from './kernel/index.ts'
import { peerRecordsOf, type ResourceRecord } from './records.ts'
import { configFixture, peerFixture } from './testing.ts'
import { profileOf } from './versions.ts'

const profile = profileOf('9.3.3', '9.34.0')
const peers = [peerFixture(1), peerFixture(3)]
const config = configFixture(2, {}, { peers, primary: true, copies: 2 })
const record = { ...newRecord(config), hasMetadata: true, peers: peerRecordsOf(config), quorum: 2 }

function writer(
  connections: string[],
  { disk = 'UpToDate', quorum = true, role = 'Primary', suspended = [] as string[] } = {},
) {
  return {
    role,
    suspended,
    device: { disk, quorum },
    peers: connections.map((connection, index) => ({
      nodeId: peers[index]!.nodeId,
      connection,
      isClient: false,
    })),
  } as unknown as KernelResource
}

const plan = (kernel: KernelResource, change: Partial<ResourceRecord> = {}) =>
  planGatedPaths({ config, kernel, profile, record: { ...record, ...change } })

const opened = (paths: ReturnType<typeof plan>) => paths.filter(({ isOpen }) => isOpen)

it('closes both directions to a connected replica, and opens them to an absent one', () => {
  expect(plan(writer(['Connected', 'Connecting']))).toEqual([
    { from: '10.0.0.1', to: '10.0.0.2', port: '7001', isOpen: false },
    { from: '10.0.0.2', to: '10.0.0.1', port: '7000', isOpen: false },
    { from: '10.0.0.1', to: '10.0.0.4', port: '7003', isOpen: true },
    { from: '10.0.0.4', to: '10.0.0.1', port: '7000', isOpen: true },
  ])
})

it('leaves a secondary and the writer of a pair alone', () => {
  expect(plan(writer(['Connected', 'Connecting'], { role: 'Secondary' }))).toEqual([])
  expect(plan(writer(['Connecting']))).toEqual([])
})

it('admits the peers of a frozen writer only once it requires all of them', () => {
  const kernel = writer(['Connecting', 'Connecting'], { quorum: false })

  expect(opened(plan(kernel))).toEqual([])
  expect(opened(plan(kernel, { quorum: 3 }))).toHaveLength(4)
  expect(opened(plan(kernel, { isGenerationRequested: true }))).toHaveLength(4)
  expect(opened(planGatedPaths({ config: undefined, kernel, profile, record }))).toEqual([])
})

it('admits the replicas of a diskless writer that has lost them all only once it is held', () => {
  const kernel = writer(['Connecting', 'Connecting'], { disk: 'Diskless', suspended: ['no-data'] })

  expect(plan(kernel, { hasMetadata: false })).toHaveLength(4)
  expect(opened(plan(kernel, { hasMetadata: false }))).toEqual([])
  expect(opened(plan(kernel, { hasMetadata: false, isResumeHeld: true }))).toHaveLength(4)
})

it('admits no replica to a writer whose own disk is incomplete', () => {
  expect(opened(plan(writer(['Connected', 'Connecting'], { disk: 'Inconsistent' })))).toEqual([])
})

it('renews its leases, retries a failure, and leaves its rules behind when it stops', async () => {
  const clock = createFakeClock()
  const calls: string[] = []
  const warnings: string[] = []
  let kernel = writer(['Connected', 'Connecting'])
  let isBroken = true

  const call = (name: string) => async () => {
    if (isBroken) throw new Error('no nft')

    calls.push(name)
  }

  const context = {
    clock,
    profile,
    records: { all: () => [record], get: () => record },
    watch: { isComplete: () => true, find: () => kernel },
    warn: (message: string) => warnings.push(message),
  } as unknown as DrbdContext

  const table = { ensure: call('ensure'), reload: call('reload'), remove: call('remove') }
  const gate = startConnectionGate(context, table)
  await gate.update()
  await clock.advance(2_000)
  expect(warnings).toEqual(["cannot gate DRBD's connections: no nft"])

  isBroken = false
  await clock.advance(2_000)
  await gate.update()
  expect(calls.splice(0)).toEqual(['reload', 'reload'])

  kernel = writer(['Connected', 'Connected'])
  await gate.update()
  await gate.stop()
  await clock.advance(60_000)
  expect(calls).toEqual(['ensure'])
})
