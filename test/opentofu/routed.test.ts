/** Routed ranges, BGP, prefixes and static routes. Each test continues from the one before. */
import { afterAll, beforeAll, expect, it } from 'vitest'
import { type Cluster, startCluster } from '../manifests/cluster.ts'
import { createWorkspace, REQUIRED_PROVIDERS, type Workspace } from './workspace.ts'

const PASSWORD = 'only-for-the-peer'
const BGP = `bgp = { asn = 64512, peers = [{ address = "192.0.2.1", asn = 64500 }], bfd = true }
  bgp_password_wo = "${PASSWORD}"`

const SPARE_PREFIX = 'ipv6_from = keelson_network.public.id # spare'

const CONFIGURATION = `${REQUIRED_PROVIDERS}
resource "keelson_tenant" "shop" {
  name  = "shop"
  quota = { routed_prefixes = 2 }
}

resource "keelson_network" "public" {
  name                 = "public"
  kind                 = "flat"
  physical_network     = "public"
  bridge_mappings      = [{ bridge = "bond0" }]
  shared_with_children = true
  subnets = [
    { cidr = "192.0.2.0/24", gateway = "192.0.2.1" },
    { cidr = "2001:db8::/64", gateway = "2001:db8::1" },
  ]
  routed_ranges = ["2001:DB8:100::/48", "198.51.100.0/24"]
  ${BGP}
}

resource "keelson_network" "web" {
  name      = "web"
  tenant    = keelson_tenant.shop.id
  subnets   = [{ cidr = "10.3.0.0/24", gateway = "10.3.0.1" }]
  ipv6_from = keelson_network.public.id
  slaac     = true
}

resource "keelson_network" "spare" {
  name       = "spare"
  tenant     = keelson_tenant.shop.id
  subnets    = [{ cidr = "10.4.0.0/24" }]
  depends_on = [keelson_network.web]
  ${SPARE_PREFIX}
}

resource "keelson_virtual_machine" "vpn" {
  name       = "vpn"
  tenant     = keelson_tenant.shop.id
  compute    = { vcpus = 1, memory_bytes = "1GiB" }
  interfaces = [{ name = "eth0", network = keelson_network.web.id }]
}

resource "keelson_router" "edge" {
  name     = "edge"
  tenant   = keelson_tenant.shop.id
  networks = [keelson_network.web.id]
  exit     = { network = keelson_network.public.id }
  routes   = [{ destination = "10.30.0.0/16", virtual_machine = keelson_virtual_machine.vpn.id }]
}

resource "keelson_floating_ip" "www" {
  name    = "www"
  tenant  = keelson_tenant.shop.id
  network = keelson_network.public.id
}

resource "keelson_load_balancer" "six" {
  name   = "six"
  tenant = keelson_tenant.shop.id
  router = keelson_router.edge.id
  ipv6   = true
  ports  = [{ protocol = "tcp", port = 443 }]
}
`

const started = new AsyncDisposableStack()
let cluster: Cluster
let tofu: Workspace
let emptyCluster: string

async function subnetsOf(network: string): Promise<string[]> {
  const { spec } = await cluster.show('network', network)
  return spec.subnets.map(({ cidr }: { cidr: string }) => cidr)
}

beforeAll(async () => {
  cluster = started.use(await startCluster())
  tofu = started.use(await createWorkspace({ KEELSON_CONFIG: cluster.config }))
  emptyCluster = await cluster.ok('export')
})
afterAll(() => started.disposeAsync())

it('creates routed networks, and does not report an allocated prefix as drift', async () => {
  await tofu.write(CONFIGURATION)
  await tofu.ok('apply')

  expect(await subnetsOf('shop/web')).toEqual(['10.3.0.0/24', '2001:db8:100::/64'])
  expect(await subnetsOf('shop/spare')).toEqual(['10.4.0.0/24', '2001:db8:100:1::/64'])
  expect(await cluster.show('network', '/public')).toMatchObject({
    spec: { bgp: { asn: 64_512, bfd: true } },
    status: { hasBgpPassword: true },
  })
  expect((await cluster.show('router', 'shop/edge')).spec.routes).toHaveLength(1)
  expect((await cluster.show('floating-ip', 'shop/www')).status.address).toBe('198.51.100.0')
  expect((await cluster.show('load-balancer', 'shop/six')).status.address).toMatch(
    /^2001:db8:100::/,
  )

  expect(await tofu.state()).not.toContain(PASSWORD)
  await tofu.expectNoChanges()
})

it("keeps a network's routed prefix when another of its subnets changes", async () => {
  await tofu.write(CONFIGURATION.replace('10.4.0.0/24', '10.5.0.0/24'))
  await tofu.ok('apply')

  expect(await subnetsOf('shop/spare')).toEqual(['10.5.0.0/24', '2001:db8:100:1::/64'])
  await tofu.expectNoChanges()
})

it('turns BGP off and releases a prefix when their arguments are removed', async () => {
  await tofu.write(CONFIGURATION.replace(BGP, '').replace(SPARE_PREFIX, ''))
  await tofu.ok('apply')

  expect((await cluster.show('network', '/public')).spec.bgp).toBeUndefined()
  expect(await subnetsOf('shop/spare')).toEqual(['10.4.0.0/24'])
  await tofu.expectNoChanges()
})

it('"tofu destroy" deletes all resources of the routed networks', async () => {
  await tofu.ok('destroy')

  expect(await cluster.ok('export')).toBe(emptyCluster)
})
