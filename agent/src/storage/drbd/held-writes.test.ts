import { type DesiredPeer, refusedAddress } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { quorumSettingNow } from './held-writes.ts'
import type { KernelResource } from './kernel/index.ts'
import { peerRecordsOf, type ResourceRecord } from './records.ts'
import { configFixture, peerFixture } from './testing.ts'
import { profileOf } from './versions.ts'

const second = peerFixture(1)
const third: DesiredPeer = { ...peerFixture(2), role: 'Diskful' }
const refused = { ...third, address: refusedAddress(third.address, third.nodeId) }

function configWith(peer: DesiredPeer, copies: number | undefined) {
  const quorum = copies === undefined ? {} : { copies, quorum: true }
  const wanted = { ...quorum, primary: true, hasSecondPrimary: true, peers: [second, peer] }
  return configFixture(2, {}, wanted)
}

it.each([
  ['keeps its number while it still admits the third replica', third, 3, 2, 3],
  ['does so after a crash during a change of the number', third, undefined, 2, 3],
  ['lowers it once it refuses that replica', refused, 3, 2, 2],
  ['does not delay a grant', third, 3, undefined, 0],
])('one of two primaries %s', (_, appliedPeer, applied, desired, expected) => {
  const record = { quorum: applied, peers: peerRecordsOf(configWith(appliedPeer, 3)) }

  const setting = quorumSettingNow({
    config: configWith(refused, desired),
    profile: profileOf('9.3.5', '9.34.0'),
    record: record as ResourceRecord,
    kernel: undefined,
  })

  expect(setting).toBe(expected)
})

it.each([
  ['9.3.3', 3],
  ['9.3.5', 2],
])('a frozen primary of three replicas on DRBD %s requires %i disks', (version, expected) => {
  const device = { disk: 'UpToDate', quorum: false }
  const kernel = { role: 'Primary', device, peers: [] } as unknown as KernelResource
  const input = { config: configWith(third, 2), record: undefined, kernel }

  expect(quorumSettingNow({ ...input, profile: profileOf(version, '9.34.0') })).toBe(expected)
})
