import { AuditOutcome, ListAuditEntriesResponse } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { createFakeCluster, type FakeCluster } from '../../testing/index.ts'

const DENIED = AuditOutcome.AUDIT_OUTCOME_DENIED

let cluster: FakeCluster
beforeAll(async () => {
  cluster = await createFakeCluster()
})
afterAll(() => cluster.close())

function pageOf(sequence: bigint, expiredSequence = 0n): ListAuditEntriesResponse {
  const entry = { sequence, time: new Date(0), actor: 'user/eve', outcome: DENIED, count: 7 }
  return ListAuditEntriesResponse.fromPartial({
    entries: [entry],
    more: true,
    lastSequence: sequence,
    expiredSequence,
  })
}

/** Returns the requests that the responses were given to. */
function respond(...responses: (ListAuditEntriesResponse | KeelsonError)[]): readonly object[] {
  const requests: object[] = []
  cluster.services = {
    audit: {
      async listAuditEntries(request) {
        const response = responses[requests.push(request) - 1]!
        if (response instanceof KeelsonError) throw response
        return response
      },
    },
  }

  return requests
}

it('"audit list" sends its filters to the coordinator, and says how to get the next page', async () => {
  const requests = respond(pageOf(5n))
  const { stderr, stdout } = await cluster.run('audit list --actor eve --outcome denied')
  expect(requests).toMatchObject([{ actor: 'eve', outcome: DENIED }])
  expect(stdout).toMatch(/user\/eve .* Denied \(×7\)/)
  expect(stderr).toContain('continue with --before 5')
  expect(await cluster.run('audit list --after x')).toMatchObject({ code: 2 })
})

it('"audit list --watch" keeps printing JSON lines after a coordinator outage, and warns once about expired entries', async () => {
  const requests = respond(
    pageOf(5n),
    new KeelsonError('UNAVAILABLE', 'no leader'),
    pageOf(7n, 8n),
    pageOf(9n, 8n),
    new KeelsonError('UNAUTHENTICATED', 'revoked'),
  )

  const { stderr, stdout } = await cluster.run('audit list --after 4 --watch -o json')
  expect(requests).toMatchObject([4n, 5n, 5n, 7n, 9n].map((afterSequence) => ({ afterSequence })))

  const lines = stdout.trimEnd().split('\n')
  expect(lines.map((line) => JSON.parse(line).sequence)).toEqual(['5', '7', '9'])
  expect(stderr.match(/gap: .*/g)).toEqual([
    'gap: some entries between sequence 5 and 8 have expired',
  ])
})
