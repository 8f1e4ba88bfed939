import { expect, it } from 'vitest'
import { newRecord } from './context.ts'
import { parseEvent } from './kernel/events.ts'
import { createKernelState, type KernelState } from './kernel/index.ts'
import type { ResourceRecord } from './records.ts'
import { renderResource } from './render.ts'
import { listResources } from './resource-state.ts'
import { findResend, findUnconfirmedTargets, findUnmarkedPeers } from './skipped-writes.ts'
import { configFixture } from './testing.ts'
import { profileOf } from './versions.ts'

const TARGET = 'peer-node-id:1 conn-name:n2'
const WRITER = 'peer-node-id:2 conn-name:n3'
const PEERS = [
  { node: 'n2', nodeId: 1 },
  { node: 'n3', nodeId: 2 },
]

const target = (fields: string) => `peer-device ${TARGET} ${fields}`
const SYNCING = target('replication:SyncSource peer-disk:Inconsistent out-of-sync:64')
const IDLE = target('replication:Established peer-disk:UpToDate')
const DISCONNECTED = target('replication:Off peer-disk:DUnknown')
const RESYNC = [SYNCING, IDLE]
const RECONNECT = [DISCONNECTED, IDLE]
const CLEAN_POLL = `poll ${IDLE} out-of-sync:0`
const MARKED_POLL = `poll ${IDLE} out-of-sync:4`
const WRITER_LEAVES = `connection ${WRITER} role:Secondary`
const TARGET_PROMOTED = `connection ${TARGET} role:Primary`
const AGENT_RESTARTS = 'restart'

const parse = (kind: string, text: string) =>
  parseEvent(`${kind} ${text.replace(' ', ' name:data ')}`)!

function applyEvent(state: KernelState, event: string): void {
  if (event.startsWith('poll ')) state.applyCounters(parse('exists', event.replace('poll ', '')))
  else state.apply(parse('change', event))
}

/** The kernel of a secondary with an UpToDate peer, under a diskless primary. */
function startWatching(): KernelState {
  const state = createKernelState()
  const objects = [
    'resource role:Secondary',
    'device disk:UpToDate',
    `connection ${TARGET} connection:Connected role:Secondary`,
    `${IDLE} out-of-sync:0`,
    `connection ${WRITER} connection:Connected role:Primary`,
    `peer-device ${WRITER} replication:Established peer-disk:Diskless`,
  ]

  for (const object of objects) state.apply(parse('exists', object))
  return state
}

/** Updates the record after each event, as the agent does, and returns the resync that is due. */
function resendAfter(events: readonly string[]): string {
  let state = startWatching()
  let record: ResourceRecord = { ...newRecord(configFixture()), peers: PEERS }

  for (const event of events) {
    if (event === AGENT_RESTARTS) state = startWatching()
    else applyEvent(state, event)

    const unconfirmedTargets = findUnconfirmedTargets(record, state.find('data')!)
    const unmarkedPeers = findUnmarkedPeers(record, state.find('data')!)
    record = { ...record, unconfirmedTargets, unmarkedPeers }
  }

  const resend = findResend(record, state.find('data'))
  if (resend === undefined) return 'nothing'
  return resend.isFull ? 'all blocks' : 'the marked blocks'
}

it.each<[string, string, string[]]>([
  ['the marked blocks', 'the resync has left marks', [MARKED_POLL]],
  ['the marked blocks', 'the marks arrive late', [CLEAN_POLL, MARKED_POLL]],
  ['the marked blocks', 'the writer has left', [WRITER_LEAVES, MARKED_POLL]],
  ['the marked blocks', 'the target now writes', [WRITER_LEAVES, TARGET_PROMOTED, MARKED_POLL]],
  ['the marked blocks', 'the resend skips writes too', [MARKED_POLL, ...RESYNC, MARKED_POLL]],
  ['all blocks', 'a reconnect has dropped the marks', [MARKED_POLL, ...RECONNECT, CLEAN_POLL]],
  ['all blocks', 'the peers reconnect before the first poll', RECONNECT],
  ['all blocks', 'the agent restarts before the check has passed', [CLEAN_POLL, AGENT_RESTARTS]],
  ['nothing', 'the counters have not been polled yet', []],
  ['nothing', 'the target is disconnected', [MARKED_POLL, DISCONNECTED]],
  ['nothing', 'the peers reconnect after the check', [CLEAN_POLL, CLEAN_POLL, ...RECONNECT]],
  ['nothing', 'later writes leave marks', [CLEAN_POLL, CLEAN_POLL, MARKED_POLL]],
  ['nothing', 'both nodes are primary', [MARKED_POLL, 'resource role:Primary', TARGET_PROMOTED]],
  [
    'nothing',
    'a later resync has copied the marked blocks',
    [MARKED_POLL, DISCONNECTED, ...RESYNC, CLEAN_POLL, CLEAN_POLL, AGENT_RESTARTS],
  ],
  [
    'nothing',
    'the source has been resynced from the target',
    [MARKED_POLL, DISCONNECTED, 'device disk:Inconsistent', IDLE, 'device disk:UpToDate'],
  ],
  [
    'nothing',
    'the source has been resynced from a third node',
    [DISCONNECTED, 'device disk:Inconsistent', 'device disk:UpToDate', IDLE],
  ],
])('resends %s after a resync under a diskless writer if %s', (expected, _, events) => {
  expect(resendAfter([...RESYNC, ...events])).toBe(expected)
})

it.each([
  ['there is no writer', WRITER_LEAVES],
  ['the writer has a disk', `peer-device ${WRITER} peer-disk:UpToDate`],
])('resends nothing after a resync if %s', (_, event) => {
  expect(resendAfter([event, ...RESYNC, MARKED_POLL])).toBe('nothing')
  expect(resendAfter([event, ...RESYNC, ...RECONNECT])).toBe('nothing')
})

const OUTDATED = target('replication:Established peer-disk:Outdated')
const OUTDATED_POLL = `poll ${OUTDATED} out-of-sync:0`
const MISSED_POLL = `poll ${OUTDATED} out-of-sync:4`

it.each<[string, string, string[]]>([
  ['the marked blocks', 'it turns UpToDate without a resync', [IDLE, MARKED_POLL]],
  ['the marked blocks', 'writes begin late', [OUTDATED_POLL, OUTDATED_POLL, IDLE, MARKED_POLL]],
  ['all blocks', 'it misses writes, and reconnects as UpToDate', [MISSED_POLL, ...RECONNECT]],
  ['all blocks', 'it turns UpToDate, and reconnects before a poll', [IDLE, ...RECONNECT]],
  ['nothing', 'it reboots while the volume is idle', [OUTDATED_POLL, ...RECONNECT]],
  ['nothing', 'it has missed no write', [IDLE, CLEAN_POLL, CLEAN_POLL, ...RECONNECT]],
  ['nothing', 'DRBD resyncs it', [...RESYNC, CLEAN_POLL, CLEAN_POLL, ...RECONNECT]],
  ['nothing', 'it is still Outdated', [MISSED_POLL]],
])('resends %s to a peer that a diskless writer cannot reach if %s', (expected, _, events) => {
  expect(resendAfter([OUTDATED, ...events])).toBe(expected)
})

it('resends nothing to an Outdated peer from a replica that is Outdated too', () => {
  const bothOutdated = ['device disk:Outdated', OUTDATED]
  expect(resendAfter([...bothOutdated, IDLE, 'device disk:UpToDate', MARKED_POLL])).toBe('nothing')
})

it('records a target even if the agent plans only after the connection is lost', () => {
  const state = startWatching()
  for (const event of [...RESYNC, DISCONNECTED]) applyEvent(state, event)

  const record = { ...newRecord(configFixture()), peers: PEERS }
  expect(findUnconfirmedTargets(record, state.find('data')!)).toEqual([1])
})

it.each([
  ['Inconsistent', [CLEAN_POLL]],
  ['Inconsistent', [CLEAN_POLL, MARKED_POLL]],
  ['UpToDate', [CLEAN_POLL, CLEAN_POLL]],
])('reports the target as %s after the polls %j', (expected, polls) => {
  const watch = startWatching()
  for (const event of [...RESYNC, ...polls]) applyEvent(watch, event)

  const record = { ...newRecord(configFixture()), peers: PEERS }
  const states = listResources({ records: { all: () => [record] }, watch, deviceDirectory: '/' })
  expect(states.get(record.uid)?.peers[0]?.disk).toBe(expected)
})

it('forgets a target that has left the volume, because its node ID can be reused', () => {
  const record = { ...newRecord(configFixture()), peers: PEERS.slice(1), unconfirmedTargets: [1] }
  expect(findUnconfirmedTargets(record, startWatching().find('data')!)).toEqual([])
})

it('creates diskless peers before the replicas, so that a sync target asks them to replicate', () => {
  const [replica] = configFixture().replication.peers
  const client = { ...replica!, node: 'n3', nodeId: 2, role: 'Diskless' } as const
  const config = configFixture(1, {}, { peers: [replica!, client] })

  const profile = profileOf('9.3.3', '9.22.0')
  const text = renderResource(config, { profile, hostName: 'n1', twoPrimaries: false })
  expect(text.match(/(?<=host ")n[23]/g)).toEqual(['n3', 'n2'])
})

const PROMOTED = [WRITER_LEAVES, 'resource role:Primary']
const LEFT_OUTDATED = target('replication:Established peer-disk:Outdated out-of-sync:64')
const RETURNS_MARKED = `${IDLE} out-of-sync:64`

it.each<[string, string, string[]]>([
  ['the marked blocks', 'it is left Outdated', [SYNCING, LEFT_OUTDATED]],
  ['all blocks', 'it returns with marks and no resync', [DISCONNECTED, RETURNS_MARKED, CLEAN_POLL]],
  [
    'all blocks',
    'it returns Outdated and then turns UpToDate',
    [DISCONNECTED, LEFT_OUTDATED, IDLE],
  ],
  ['all blocks', 'the agent restarts then', [DISCONNECTED, RETURNS_MARKED, AGENT_RESTARTS]],
  [
    'all blocks',
    'a partial resync follows',
    [DISCONNECTED, RETURNS_MARKED, DISCONNECTED, ...RESYNC],
  ],
  [
    'nothing',
    'it has since resynced this node',
    [
      DISCONNECTED,
      RETURNS_MARKED,
      'resource role:Secondary',
      TARGET_PROMOTED,
      'device disk:Inconsistent',
      'device disk:UpToDate',
    ],
  ],
  ['nothing', 'it returns without marks', RECONNECT],

  ['nothing', 'it returns for a resync', [DISCONNECTED, ...RESYNC, CLEAN_POLL]],
  ['nothing', 'the writer is frozen', ['resource suspended:quorum', LEFT_OUTDATED]],
  [
    'nothing',
    'the marks are on a secondary',
    ['resource role:Secondary', DISCONNECTED, RETURNS_MARKED],
  ],
])('resends %s to the peer of a local writer if %s', (expected, _, events) => {
  expect(resendAfter([...PROMOTED, ...events])).toBe(expected)
})
