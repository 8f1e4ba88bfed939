import { describe, expect, it } from 'vitest'
import { parseEvent } from './events.ts'
import { createKernelState } from './state.ts'

const OLD = `exists resource name:data role:Secondary suspended:no write-ordering:flush
exists connection name:data peer-node-id:0 conn-name:peer connection:Connected role:Secondary congested:no
change resource name:data role:Primary
exists device name:data volume:0 minor:1000 disk:UpToDate size:32768 lower-pending:0 blocked:no
exists peer-device name:data peer-node-id:0 conn-name:peer volume:0 replication:Established peer-disk:UpToDate resync-suspended:no out-of-sync:0
exists -
change connection name:data peer-node-id:0 conn-name:peer connection:NetworkFailure role:Unknown
change peer-device name:data peer-node-id:0 conn-name:peer volume:0 replication:Off peer-disk:DUnknown out-of-sync:64
change connection name:data peer-node-id:0 conn-name:peer
call helper name:data peer-node-id:0 conn-name:peer volume:0 minor:1000 helper:split-brain
response helper name:data helper:split-brain status:0
`

const NEW = `2026-01-02T03:04:05.000001+00:00 exists resource name:data role:Secondary suspended:user,quorum force-io-failures:yes may_promote:no promotion_score:0
2026-01-02T03:04:05.000001+00:00 exists connection name:data peer-node-id:2 conn-name:n3 connection:Connected role:Primary ap-in-flight:3
2026-01-02T03:04:05.000001+00:00 exists device name:data volume:0 minor:1000 backing_dev:none disk:Diskless client:yes quorum:no size:32768
2026-01-02T03:04:05.000001+00:00 exists peer-device name:data peer-node-id:2 conn-name:n3 volume:0 replication:PausedSyncS peer-disk:Inconsistent resync-suspended:peer,dependency out-of-sync:8 pending:1 unacked:2
2026-01-02T03:04:05.000001+00:00 exists path name:data peer-node-id:2 conn-name:n3 local:ipv4:10.0.0.1:7000 peer:ipv4:10.0.0.3:7002 established:yes
2026-01-02T03:04:05.000001+00:00 exists -
`

function follow(text: string) {
  const state = createKernelState()
  for (const line of text.trimEnd().split('\n')) {
    const event = parseEvent(line)
    if (event === undefined) throw new Error(`not understood: ${line}`)

    state.apply(event)
  }

  return state
}

describe('DRBD events', () => {
  it('build the state of a resource on DRBD 8.4', () => {
    const first = follow(OLD.split('exists -')[0] ?? '')
    expect(first.isComplete()).toBe(false)
    const state = follow(OLD)
    expect(state.isComplete()).toBe(true)
    expect(state.find('data')).toMatchObject({
      role: 'Primary',
      suspended: [],
      device: { minor: 1000, disk: 'UpToDate', sizeBytes: 32 * 1024 * 1024, quorum: undefined },
      peers: [
        { connection: 'NetworkFailure', role: 'Unknown', disk: 'DUnknown', outOfSyncBytes: 65536 },
      ],
    })
  })
  it('build the state of a resource on DRBD 9', () => {
    expect(follow(NEW).find('data')).toMatchObject({
      suspended: ['user', 'quorum'],
      forcesIoFailures: true,
      device: { disk: 'Diskless', quorum: false },
      peers: [
        {
          nodeId: 2,
          name: 'n3',
          hasSockets: true,
          inFlight: 6,
          syncSuspended: ['peer', 'dependency'],
        },
      ],
    })
  })
  it('remove destroyed peers and resources from the state', () => {
    const state = follow(`${NEW}destroy peer-device name:data peer-node-id:2 conn-name:n3 volume:0
destroy connection name:data peer-node-id:2 conn-name:n3`)

    expect(state.find('data')?.peers).toEqual([])
    state.apply({ kind: 'destroy', object: 'resource', resource: 'data', fields: {} })
    expect(state.names()).toEqual([])
  })
  it.each(['', 'exists', 'something new', 'change device size', 'change resource role:Primary'])(
    'are not parsed from the malformed line %j',
    (line) => {
      expect(parseEvent(line)).toBe(undefined)
    },
  )
})
