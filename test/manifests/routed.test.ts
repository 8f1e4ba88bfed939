/** Routed networks with the real CLI and coordinator: flags and manifests. */
import { afterAll, beforeAll, expect, it } from 'vitest'
import { type Cluster, startCluster } from './cluster.ts'

const MANIFEST = `network:
  meta: { name: web }
  spec: { ipv6From: public, subnets: [{ cidr: 10.3.0.0/24, gateway: 10.3.0.1 }] }
`

let cluster: Cluster
const subnetsOf = async (name: string): Promise<string[]> =>
  (await cluster.show('network', name)).spec.subnets.map(({ cidr }: { cidr: string }) => cidr)

beforeAll(async () => {
  cluster = await startCluster()
  await cluster.ok(
    'network create public --subnet 192.0.2.0/24 --subnet 2001:db8::/64 --physical public --bridge bond0 ' +
      '--routed-range 2001:db8:100::/48 --routed-range 198.51.100.0/24',
  )
})
afterAll(() => cluster[Symbol.asyncDispose]())

it("keeps a network's routed prefix when its manifest is applied again, and releases the prefix on request", async () => {
  await cluster.ok('apply', MANIFEST)
  expect(await cluster.ok('apply', MANIFEST)).toContain('is as it should be')
  expect(await subnetsOf('web')).toEqual(['10.3.0.0/24', '2001:db8:100::/64'])

  await cluster.ok('network update web --ipv6-from none')
  expect(await subnetsOf('web')).toEqual(['10.3.0.0/24'])
})

it('prints the routes for the upstream router, until BGP announces them', async () => {
  for (const line of [
    'network update web --ipv6-from public',
    'vm create front --cpu 1 --memory 1GiB --network web',
    'router create edge --network web --external-network public --floating-ip front --route 10.30.0.0/16=front',
    'load-balancer create six --router edge --ipv6 --port tcp:443',
  ]) {
    await cluster.ok(line)
  }

  expect(await cluster.ok('router show edge')).toMatch(
    /Routes to add on the upstream router:\n.*\n +198.51.100.0\/32 +192.0.2.2\n +2001:db8:100:1::\/64 +2001:db8::2\n/,
  )
  expect(await cluster.ok('floating-ip list')).toMatch(/\(router edge\) +198.51.100.0 /)
  expect((await cluster.show('load-balancer', 'six')).status.address).toMatch(/^2001:db8:100:1::/)

  await cluster.ok('network update public --bgp-asn 64512 --bgp-peer 192.0.2.1=64500')
  expect(await cluster.ok('router show edge')).toContain('Routes for BGP to announce:')
  await expect
    .poll(() => cluster.ok('network show public'))
    .toMatch(/BGP speakers:\n.*\n(.* yes.*\n){3}/)
})

it('names the routes that a manifest would withdraw in its dry run', async () => {
  const manifest = 'router: { meta: { name: edge }, spec: { exit: { floatingAddresses: [] } } }'
  const { code, stderr } = await cluster.run('apply --dry-run', manifest)

  expect([code, stderr]).toEqual([0, expect.stringMatching(/withdraw.*198\.51\.100\.0/)])
  expect(await cluster.ok('floating-ip list')).toContain('198.51.100.0')
})

it('"floating-ip list" with -o name or -o json omits floating IPs that are defined inside a router', async () => {
  expect(await cluster.ok('floating-ip list -o name')).toBe('')
  expect(JSON.parse(await cluster.ok('floating-ip list -o json')).floatingIps).toEqual([])
})

it('releases a routed prefix if a manifest unsets its source', async () => {
  await cluster.ok(
    'apply',
    MANIFEST.replace('name: web', 'name: spare').replaceAll('10.3.', '10.4.'),
  )
  expect(await subnetsOf('spare')).toHaveLength(2)

  await cluster.ok('apply', 'network: { meta: { name: spare }, spec: { ipv6From: null } }')
  expect(await subnetsOf('spare')).toEqual(['10.4.0.0/24'])
})
