import { expect, it } from 'vitest'
import { canClearOutOfSyncBlocks } from './agreement.ts'
import { parseEvent } from './events.ts'
import { createKernelState, type KernelState } from './state.ts'

const PROMOTED = 'resource role:Primary'
const DEMOTED = 'resource role:Secondary'
const PEER_PROMOTED = 'connection role:Primary'
const MARKED = 'peer-device replication:Established out-of-sync:64'
const VERIFYING = 'peer-device replication:VerifyS'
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
  ['a verify', false, 'n2', [PROMOTED, VERIFYING, MARKED]],
  ['a verify before a reconnect', false, 'peer', [VERIFYING, DISCONNECTED, MARKED, PROMOTED]],
])(
  'decides whether a reconnect can safely resync blocks marked out of sync by %s (expected: %s)',
  (_, expected, peerName, changes) => {
    const kernel = stateAfter(peerName, changes).find('data')!
    expect(canClearOutOfSyncBlocks(kernel, kernel.peers[0]!)).toBe(expected)
  },
)

it('ignores a polled out-of-sync counter if its resync has ended since the counter was read', () => {
  const state = stateAfter('n2', [])
  const line = 'exists peer-device name:data peer-node-id:0 replication:SyncSource out-of-sync:64'
  state.applyCounters(parseEvent(line)!)
  expect(state.find('data')?.peers[0]?.outOfSyncBytes).toBe(0)
})
