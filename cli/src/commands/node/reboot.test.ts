import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Node, NodePhase, PlanMaintenanceResponse } from '@keelson/shared/api'
import { freePort } from '@keelson/shared/testing'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { createFakeCluster, type FakeCluster, sampleNode } from '../../testing/index.ts'
import { checkNodes, type RebootPreflightFacts, requireChecksPassed } from './reboot/index.ts'

describe('node reboot', () => {
  let cluster: FakeCluster
  let port: number
  beforeAll(async () => {
    cluster = await createFakeCluster()
    port = await freePort()
    const host = { ssh: `ssh://root@127.0.0.1:${port}`, key: 'SHA256:1', node: 'n1' }
    await writeFile(join(cluster.directory, 'config.yaml'), 'contexts: []\n')
    await writeFile(join(cluster.directory, 'hosts.yaml'), JSON.stringify({ hosts: [host] }))
  })
  afterAll(() => cluster.close())

  it.each([
    ['node reboot', 'specify node names or --all'],
    ['node reboot n1 --all', 'specify node names or --all'],
    ['node reboot n1 n2', '2 nodes requires --rolling'],
  ])('refuses "%s" with the message "%s"', async (words, message) => {
    const { code, stderr } = await cluster.run(words)
    expect([code, stderr]).toEqual([2, expect.stringContaining(message)])
  })

  it.each(['--dry-run', ''])(
    'checks all nodes first, and changes no node if a check fails (flags: "%s")',
    async (flag) => {
      cluster.services = {
        nodes: {
          async getNode({ name }) {
            const isOnline = name === 'n1'
            const { NODE_PHASE_OFFLINE, NODE_PHASE_ONLINE } = NodePhase
            const phase = isOnline ? NODE_PHASE_ONLINE : NODE_PHASE_OFFLINE
            return { node: Node.fromPartial({ ...sampleNode(name), status: { phase } }) }
          },
          checkReboot: async () => ({ safe: true, reasons: [] }),
          planMaintenance: async () => PlanMaintenanceResponse.fromPartial({}),
        },
      }

      const env = { KEELSON_CONFIG: join(cluster.directory, 'config.yaml') }
      const words = `node reboot n1 n2 --rolling ${flag}`
      const { code, stderr, stdout } = await cluster.run(words, { env })
      expect(`${stdout}${stderr}`.split('\n')).toEqual([
        'NODE  RESULT  FOUND',
        expect.stringContaining(`n1    fails   no ssh connection to 127.0.0.1 port ${port}`),
        'n2    fails   offline: bring it back first',
        ...(flag ? [expect.stringContaining('0 steps'), 'Dry run: nothing was changed.'] : []),
        'error: n1, n2 cannot be rebooted now; nothing was done to any node',
        expect.stringContaining('  n1: no ssh connection'),
        '  n2: offline: bring it back first',
        '',
      ])
      expect(code).toBe(6)
    },
  )
})

describe('the preflight of a reboot', () => {
  const mark = { bootId: 'old', beganAt: 0, duty: 'uncordon' } as const
  const fine: RebootPreflightFacts = {
    name: 'n1',
    hostProblem: '',
    reasons: [],
    sight: { bootId: 'old', isOnline: true, mark: undefined, pending: '' },
  }

  const offline = { ...fine.sight, isOnline: false }
  const harm = ['n1 uses volume data', 'n1 runs virtual machine web']
  const cases: [what: string, found: Partial<RebootPreflightFacts>, checks: string[]][] = [
    ['a healthy node', {}, ['ok safe to reboot']],
    ['an offline node', { sight: offline }, ['fails offline: bring it back first']],
    ['a node without SSH access', { hostProblem: 'no key' }, ['fails no key']],
    ['a node that is in use', { reasons: harm }, harm.map((reason) => `fails ${reason}`)],
    [
      'a node that is still recovering from the previous run',
      { sight: { ...offline, mark } },
      ['waits already rebooted by the previous run, but not yet recovered'],
    ],
    [
      'a node that the previous run completed',
      { sight: { ...fine.sight, mark: { ...mark, duty: 'done' } } },
      ['done already rebooted by the previous run'],
    ],
  ]

  it.each(cases)('returns the expected check results for %s', (_, found, checks) => {
    const told = checkNodes([{ ...fine, ...found }])
    expect(told.map(({ result, text }) => `${result} ${text}`)).toEqual(checks)
  })

  it.each([
    ['is offline', offline, ['waits', 'waits']],
    ['is being drained', fine.sight, ['waits', 'ok']],
  ])(
    'waits instead of failing on a blocked node while another node from the previous run %s',
    (_, sight, results) => {
      const other = { ...fine, name: 'n2', sight: { ...sight, mark } }
      const checks = checkNodes([{ ...fine, reasons: ['n2 is busy'] }, other])
      expect(checks.map(({ result }) => result)).toEqual(results)
      expect(() => requireChecksPassed(checks)).not.toThrow()
    },
  )

  it('fails with the reason "breaks-redundancy" if volumes or VMs depend on the node', () => {
    const checks = checkNodes([{ ...fine, reasons: harm }])
    expect(() => requireChecksPassed(checks)).toThrow(
      expect.objectContaining({ reason: 'breaks-redundancy' }),
    )
  })
})
