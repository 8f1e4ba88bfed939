import { KeelsonError } from '@keelson/shared/errors'
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { createFakeCluster, type FakeCluster, sampleEvent } from '../../testing/index.ts'

let cluster: FakeCluster
let asked: object[]

beforeAll(async () => {
  cluster = await createFakeCluster()
})
afterAll(() => cluster.close())
beforeEach(() => {
  asked = []
  cluster.services = {
    events: {
      async listEvents(request) {
        asked.push({ ...request })
        return { events: [sampleEvent(1n), sampleEvent(3n)], lastSequence: 4n }
      },
    },
  }
})

describe('event list', () => {
  it('sends its filters to the coordinator, and prints the oldest event first', async () => {
    const { stdout } = await cluster.run('event list --subject volume --warnings --limit 5')
    expect(asked).toMatchObject([
      { subject: 'volume', subjects: [], warningsOnly: true, grouped: false, pageSize: 5 },
    ])

    const lines = stdout.trimEnd().split('\n')
    expect(lines[0]).toMatch(/^TIME +TYPE +REASON +SUBJECT +MESSAGE$/)
    expect(lines[1]).toMatch(/^2026-05-0. .* +Normal +VolumeCreated +volume\/data +1 GiB placed/)
    expect(lines).toHaveLength(3)
  })

  it('shows grouped events with their count and first occurrence', async () => {
    cluster.services.events = {
      async listEvents(request) {
        asked.push(request)
        const event = { ...sampleEvent(9n), count: 12, firstTime: new Date('2026-05-01T13:37:00Z') }
        return { events: [event], lastSequence: 9n }
      },
    }

    const { stdout } = await cluster.run('event list --grouped --subject node/n1,volume')
    expect(asked).toMatchObject([{ subject: 'node/n1', subjects: ['volume'], grouped: true }])

    const lines = stdout.trimEnd().split('\n')
    expect(lines[0]).toMatch(/^FIRST +LAST +COUNT +TYPE/)
    expect(lines[1]).toMatch(/^2026-05-01 .* +12 +Normal/)
    expect(await cluster.run('event list --grouped --watch')).toMatchObject({ code: 2 })
  })

  it('with --watch prints past events and then new events, and misses none when the coordinator restarts', async () => {
    const streams = [
      [
        sampleEvent(5n, 'PoolReady'),
        new KeelsonError('UNAVAILABLE', 'the server is shutting down'),
      ],
      [sampleEvent(6n, 'VolumeDeleted')],
    ]

    cluster.services.events = {
      ...cluster.services.events,
      async *watchEvents({ afterSequence }) {
        asked.push({ afterSequence })

        for (const next of streams.shift() ?? []) {
          if (next instanceof KeelsonError) throw next

          yield { event: next }
        }
      },
    }

    const { stdout, stderr, code } = await cluster.run('event list --watch -o json')
    expect([code, stderr]).toEqual([0, ''])

    const sequences = stdout
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line).sequence)

    expect(sequences).toEqual(['1', '3', '5', '6'])
    expect(asked.slice(1)).toEqual([{ afterSequence: 4n }, { afterSequence: 5n }])
  })
})
