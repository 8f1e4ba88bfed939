import { SecurityGroup, type SecurityGroupSpec } from '@keelson/shared/api'
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import { createFakeCluster, type FakeCluster } from '../../testing/index.ts'

let cluster: FakeCluster
let asked: (SecurityGroupSpec | undefined)[]
/** As the coordinator has it. */
let group: SecurityGroup

beforeAll(async () => {
  cluster = await createFakeCluster()
})
afterAll(() => cluster.close())
beforeEach(() => {
  asked = []
  group = SecurityGroup.fromPartial({ meta: { name: 'web', uid: 'u', resourceVersion: 7n } })

  const take = async ({ spec }: { readonly spec?: SecurityGroupSpec | undefined }) => {
    asked.push(spec)
    group = SecurityGroup.fromPartial({ ...group, spec: spec ?? {}, status: { machineCount: 3 } })
    return { securityGroup: group }
  }

  cluster.services = {
    securityGroups: {
      createSecurityGroup: take,
      updateSecurityGroup: take,
      getSecurityGroup: async () => ({ securityGroup: group }),
    },
  }
})

it('"security-group create" parses the --in and --out rules, and prints them in the same syntax', async () => {
  const rules = '--in tcp:80-81 --in tcp:5432=web,10.0.0.0/8 --in icmp=fd00::1 --out any=self'
  const { stdout } = await cluster.run(`security-group create web --select tier=web ${rules}`)
  expect(asked).toMatchObject([
    {
      machineSelector: 'tier=web',
      rules: [
        { direction: 1, protocol: 2, fromPort: 80, toPort: 81, cidrs: [], groups: [] },
        { direction: 1, protocol: 2, fromPort: 5432, toPort: 0, cidrs: ['10.0.0.0/8'] },
        { direction: 1, protocol: 4, cidrs: ['fd00::1/128'], groups: [] },
        { direction: 2, protocol: 1, cidrs: [], groups: ['self'] },
      ],
    },
  ])
  expect(stdout).toMatch(
    /^web +tier=web +3 +tcp:80-81 tcp:5432=10.0.0.0\/8,web icmp=fd00::1\/128 +any=self /m,
  )
})

it('"security-group update --in" replaces the ingress rules, and keeps the egress rules', async () => {
  await cluster.run('security-group create web --in tcp:80 --out udp:53')
  await cluster.run('security-group update web --in tcp:443')
  expect(asked[1]).toMatchObject({
    rules: [
      { direction: 1, fromPort: 443 },
      { direction: 2, fromPort: 53 },
    ],
  })
})

it.each(['http', 'tcp:http', 'TCP:80', 'tcp:80='])(
  'refuses the malformed rule "%s" with a usage error',
  async (rule) => {
    const { code, stderr } = await cluster.run(`security-group create web --in ${rule}`)
    expect([code, stderr, asked]).toEqual([
      2,
      expect.stringContaining('must have the form tcp:443'),
      [],
    ])
  },
)
