import { expect, it } from 'vitest'
import { canClearOutOfSyncBlocks } from './agreement.ts'
import { parseEvent } from './events.ts'
import { createKernelState, type KernelState } from './state.ts'

const PROMOTED = 'resource role:Primary'
const DEMOTED = 'resource role:Secondary'
const PEER_PROMOTED = 'connection role:Primary'
const MARKED = 'peer-device replication:Established out-of-sync:64'
const VERIFYING = 'peer-device replication:VerifyS'
const SYNCING_PEER = 'peer-device replication:SyncSource'
const DISCONNECTED = 'peer-device replication:Off out-of-sync:64'
const RESYNCED = ['device disk:Inconsistent', 'device disk:UpToDate']

/** A healthy pair after `changes`. DRBD 8.4 calls its peer "peer". */
function stateAfter(peerName: string, changes: readonly string[]): KernelState {
  const state = createKernelState()

  const apply = (kind: string, text: string): void => {
    const peer = /^(connection|peer-)/.test(text) ? ` peer-node-id:0 conn-name:${peerName}` : ''
    state.apply(parseEvent(`${kind} ${text.replace(' ', ` name:data${peer} `)}`)!)
  }

  apply('exists', DEMOTED)
  apply('exists', 'connection connection:Connected role:Secondary')
  apply('exists', 'device disk:UpToDate')
  apply('exists', 'peer-device replication:Established peer-disk:UpToDate out-of-sync:0')
  for (const change of changes) apply('change', change)
  return state
}

it.each<[string, boolean, string, string[]]>([
  ['the primary', true, 'n2', [PROMOTED, MARKED]],
  ['a former primary', false, 'n2', [PROMOTED, DEMOTED, PEER_PROMOTED, MARKED]],
  ['a node that never wrote', true, 'n2', [PEER_PROMOTED, MARKED]],
  ['a resync from a third node', true, 'n2', [PROMOTED, DEMOTED, ...RESYNCED, MARKED]],
  ['a resync that skipped writes', false, 'n2', [SYNCING_PEER, MARKED, PEER_PROMOTED]],
  ['a verify', false, 'n2', [PROMOTED, VERIFYING, MARKED]],
  ['a verify before a reconnect', false, 'peer', [VERIFYING, DISCONNECTED, MARKED, PROMOTED]],
])(
  'decides whether a reconnect can safely resync blocks marked out of sync by %s (expected: %s)',
  (_, expected, peerName, changes) => {
    const kernel = stateAfter(peerName, changes).find('data')!
    expect(canClearOutOfSyncBlocks(kernel, kernel.peers[0]!)).toBe(expected)
  },
)

it.each<[string[], boolean]>([
  [['SyncSource'], true],
  [['SyncTarget'], false],
  [['SyncSource', 'Established', 'WFBitMapT'], false],
  [['SyncSource', 'Off'], false],
])('remembers after the states %j whether it was the sync source: %s', (states, expected) => {
  const changes = states.map((state) => `peer-device replication:${state}`)
  const kernel = stateAfter('n2', [...changes, MARKED]).find('data')!
  expect(kernel.peers[0]!.wasSyncedFromHere).toBe(expected)
})

it.each(['Outdated', 'Consistent', 'Inconsistent', 'Diskless'])(
  'forgets that it was the sync source once its own disk has been %s',
  (disk) => {
    const changes = [SYNCING_PEER, MARKED, `device disk:${disk}`, 'device disk:UpToDate']
    const kernel = stateAfter('n2', changes).find('data')!
    expect(kernel.peers[0]!.wasSyncedFromHere).toBe(false)
  },
)

it('ignores a polled out-of-sync counter if its resync has ended since the counter was read', () => {
  const state = stateAfter('n2', [])
  const line = 'exists peer-device name:data peer-node-id:0 replication:SyncSource out-of-sync:64'
  state.applyCounters(parseEvent(line)!)
  expect(state.find('data')?.peers[0]?.outOfSyncBytes).toBe(0)
})
