import { ConditionStatus, Node } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { createFakeClock } from '@keelson/shared/testing'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { createProgress, noPaint } from '../../output/index.ts'
import {
  createFakeCluster,
  createTestTerminal,
  type FakeCluster,
  sampleNode,
} from '../../testing/index.ts'
import { checkProfile, waitForProfileCheck } from './enroll-profile.ts'

describe('enrolling a node with an unknown hardware profile', () => {
  let cluster: FakeCluster
  beforeAll(async () => {
    cluster = await createFakeCluster()
  })
  afterAll(() => cluster.close())

  it('is refused before the server is contacted', async () => {
    cluster.services = {
      profiles: {
        async getHardwareProfile({ name }) {
          throw new KeelsonError('NOT_FOUND', `there is no hardware profile "${name}"`)
        },
      },
    }

    const { code, stderr } = await cluster.run('node add 192.0.2.1 --agent-only --profile dell')
    expect([code, stderr]).toEqual([7, 'error: there is no hardware profile "dell"\n'])
  })
})

describe('the hardware profile check before enrollment', () => {
  const member = (profile: string) => Node.fromPartial({ ...sampleNode(), spec: { profile } })
  const apply = 'keelson profile apply n1 --profile dell'
  it.each([
    ['a new node', undefined, 'ok', 'dell, once it has joined'],
    ['an enrolled node with the same profile', member('dell'), 'ok', 'dell'],
    [
      'an enrolled node with another profile',
      member('hpe'),
      'warning',
      `the node is already enrolled and keeps its profile (hpe): ${apply}`,
    ],
    [
      'an enrolled node without a profile',
      member(''),
      'warning',
      `the node is already enrolled and keeps its profile (none): ${apply}`,
    ],
  ])('returns the expected result and message for %s', (_, node, result, text) => {
    expect(checkProfile('dell', node)).toEqual({ name: 'profile', result, text })
  })
})

describe('waiting for the profile check of a new node', () => {
  const { CONDITION_STATUS_FALSE, CONDITION_STATUS_TRUE, CONDITION_STATUS_UNKNOWN } =
    ConditionStatus

  const more = '; see keelson profile explain n1'
  type Told = readonly [atSeconds: number, status: ConditionStatus, message: string]
  const cases: [what: string, told: Told[], endsAtSeconds: number, stderr: string][] = [
    ['ends on a match', [[2, CONDITION_STATUS_TRUE, 'as expected']], 2, 'node/n1: as expected\n'],
    [
      'ignores a deviation that a later report clears',
      [
        [1, CONDITION_STATUS_FALSE, 'speed is not known'],
        [5, CONDITION_STATUS_TRUE, 'as expected'],
      ],
      5,
      'node/n1: as expected\n',
    ],
    [
      'only warns about a lasting deviation',
      [[1, CONDITION_STATUS_FALSE, '8 disks, expected 10']],
      11,
      `warning: node/n1: 8 disks, expected 10${more}\n`,
    ],
    [
      'warns after 60 s if no hardware is reported',
      [[1, CONDITION_STATUS_UNKNOWN, 'nothing reported yet']],
      60,
      `warning: node/n1: nothing reported yet${more}\n`,
    ],
    ['warns after 60 s without a result', [], 60, `warning: node/n1: not compared yet${more}\n`],
  ]

  it.each(cases)('%s', async (_, told, endsAtSeconds, stderr) => {
    const clock = createFakeClock({ now: 0 })
    const terminal = createTestTerminal()

    const look = async () => {
      const last = told.findLast(([at]) => at * 1_000 <= clock.now())
      const conditions = last ? [{ type: 'Conformant', status: last[1], message: last[2] }] : []
      return Node.fromPartial({ ...sampleNode(), status: { conditions } })
    }

    const progress = createProgress(terminal.stderr, noPaint, false)
    let endedAt = 0
    const ended = waitForProfileCheck('n1', look, { clock, progress, signal: terminal.signal })
    void ended.then(() => {
      endedAt = clock.now()
    })
    await clock.advance(120_000)
    await ended
    expect([endedAt, terminal.output.stderr]).toEqual([endsAtSeconds * 1_000, stderr])
  })
})
