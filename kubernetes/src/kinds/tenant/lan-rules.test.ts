import { contains, parseIpAddress, parseSubnetOf } from '@keelson/shared/ip'
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { ciliumDenials, confinedRules } from './lan-rules.ts'

const CIDRS = [
  '0.0.0.0/0',
  '10.0.0.0/7',
  '10.0.0.0/8',
  '10.0.0.0/24',
  '10.0.0.7/32',
  'fd00::/8',
  '::/0',
]

const ADDRESSES = [
  '10.0.0.7',
  '10.0.0.8',
  '10.1.0.1',
  '11.0.0.1',
  '192.0.2.1',
  'fd00::1',
  '2001:db8::1',
]

const PORTS = [1, 53, 54, 65_535]

const cidr = fc.constantFrom(...CIDRS)
const setting = fc.record({
  blocked: fc.subarray(['10.0.0.0/8', '192.0.2.0/24', 'fc00::/7']),
  allowed: fc.array(fc.record({ cidr, port: fc.constantFrom(0, ...PORTS) }), { maxLength: 4 }),
})

const CONNECTIONS = ADDRESSES.flatMap((address) =>
  PORTS.map((port) => {
    const isIn = (subnet: string) => contains(parseSubnetOf(subnet)!, parseIpAddress(address)!)
    return { name: `${address} ${port}`, isIn, port }
  }),
)

type Connection = (typeof CONNECTIONS)[number]

function isPermitted(
  lan: Parameters<typeof ciliumDenials>[0],
  { isIn, port }: Connection,
): boolean {
  const isListed = lan.allowed.some((one) => isIn(one.cidr) && [0, port].includes(one.port))
  return isListed || !lan.blocked.some(isIn)
}

it('a NetworkPolicy allows exactly what both its rule and the setting allow', async () => {
  const wanted = fc.record({
    cidrs: fc.array(cidr, { maxLength: 3 }),
    ports: fc.subarray([
      { protocol: 'TCP', port: 53 },
      { protocol: 'UDP', port: 54 },
      { protocol: 'TCP' },
    ]),
  })

  type Ports = readonly { protocol: string; port?: number }[]
  const hasTcp = (port: number, ports: Ports = []) =>
    ports.length === 0 || ports.some((one) => one.protocol === 'TCP' && (one.port ?? port) === port)

  await fc.assert(
    fc.property(setting, wanted, (lan, rule) => {
      const rules = confinedRules(rule, lan) as {
        to: { ipBlock: { cidr: string; except?: string[] } }[]
        ports?: Ports
      }[]

      for (const { to } of rules) expect(to).not.toEqual([])

      for (const connection of CONNECTIONS) {
        const { isIn, name, port } = connection
        const passes = rules.some(
          ({ ports, to }) =>
            hasTcp(port, ports) &&
            to.some(({ ipBlock }) => isIn(ipBlock.cidr) && !ipBlock.except?.some(isIn)),
        )

        const isWanted = rule.cidrs.some(isIn) && hasTcp(port, rule.ports)
        expect(passes, name).toBe(isWanted && isPermitted(lan, connection))
      }
    }),
  )
})

it("Cilium's rules deny exactly what the setting does not allow", async () => {
  await fc.assert(
    fc.property(setting, (lan) => {
      const rules = ciliumDenials(lan) as {
        toCIDR: string[]
        toPorts?: [{ ports: { port: string; endPort: number }[] }]
      }[]

      for (const connection of CONNECTIONS) {
        const { isIn, name, port } = connection
        const isDenied = rules.some(
          ({ toCIDR, toPorts }) =>
            toCIDR.some(isIn) &&
            (toPorts?.[0].ports.some((one) => Number(one.port) <= port && port <= one.endPort) ??
              true),
        )

        expect(isDenied, name).toBe(!isPermitted(lan, connection))
      }
    }),
  )
})
