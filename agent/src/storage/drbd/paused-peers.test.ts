import { describe, expect, it } from 'vitest'
import type { KernelPeer, KernelResource } from './kernel/index.ts'
import { peersToPauseOrResume } from './paused-peers.ts'
import { configFixture } from './testing.ts'

const [PEER] = configFixture().replication.peers

/** Each peer is "ROLE REPLICATION REASON…". Returns the node IDs to pause, and those to resume. */
function plan(own: string, ...states: string[]): number[][] {
  const [role, disk] = own.split(' ')
  const peers = states.map((state, index) => {
    const [role, replication, ...syncSuspended] = state.split(' ')
    const connection = replication === 'Off' ? 'Connecting' : 'Connected'
    return {
      connection,
      nodeId: index + 1,
      replication,
      role,
      syncSuspended,
    } as unknown as KernelPeer
  })

  const config = configFixture(1, {}, { peers: peers.map(({ nodeId }) => ({ ...PEER!, nodeId })) })
  const kernel = { role, device: { disk }, peers } as unknown as KernelResource

  return (['pause', 'resume'] as const).map((action) =>
    peersToPauseOrResume(config, kernel, action).map(({ nodeId }) => nodeId),
  )
}

const WRITER = 'Primary Established'
const IDLE = 'Secondary Established'
const WAITING = 'Secondary PausedSyncS user'

describe('a secondary with a writer and two other peers', () => {
  it.each<[string, string, string, number[], number[]]>([
    ['pauses both before they need it', IDLE, 'Unknown Off', [2, 3], []],
    ['resumes only one of two that wait', WAITING, WAITING, [], [2]],
    ['lets the second wait for the first', WAITING, 'Secondary SyncSource', [], []],
    ['keeps the turn of one that is about to start', WAITING, 'Secondary PausedSyncS', [], []],
    ['takes the turn from one that has paused', 'Secondary PausedSyncS peer', WAITING, [2], [3]],
    ['pauses one that has finished', IDLE, WAITING, [2], [3]],
    [
      'resumes one that it needs as a source',
      'Secondary PausedSyncT user',
      `${IDLE} user`,
      [],
      [2],
    ],
  ])('%s', (_, second, third, toPause, toResume) => {
    expect(plan('Secondary UpToDate', WRITER, second, third)).toEqual([toPause, toResume])
  })
})

it('resumes all peers of a primary, of an incomplete disk, and of a volume with three nodes', () => {
  expect(plan('Primary UpToDate', IDLE, WAITING, WAITING)).toEqual([[], [2, 3]])
  expect(plan('Secondary Inconsistent', WRITER, `${IDLE} user`, IDLE)).toEqual([[], [2]])
  expect(plan('Secondary UpToDate', WAITING, IDLE)).toEqual([[], [1]])
})

it('serves no other peer while it resyncs the writer, which may not see that peer', () => {
  const syncingWriter = 'Primary SyncSource'
  expect(plan('Secondary UpToDate', syncingWriter, 'Unknown Off')).toEqual([[2], []])
  expect(plan('Secondary UpToDate', syncingWriter, WAITING, WAITING)).toEqual([[], []])
  expect(plan('Secondary UpToDate', 'Primary PausedSyncS peer', WAITING)).toEqual([[], [2]])
})
