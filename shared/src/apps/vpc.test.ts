import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { type Instance, loadApp, type Rendered } from './index.ts'

const file = new URL('../../../bundles/apps/virtualprivatecloud.yaml', import.meta.url)
const app = loadApp(readFileSync(file, 'utf8'), 'virtualprivatecloud.yaml')
const render = (spec: Instance['spec'], name = 'a', live: Instance['live'] = {}): Rendered =>
  app.render({ name, namespace: 'tenant-shop', spec, live, passwords: {} })

const WEB = { name: 'web', cidr: '10.1.0.0/24' }

it('a VPC renders the same objects whether its subnets are given as a map or as a list', () => {
  const { objects } = render({ subnets: { web: { cidr: WEB.cidr } } })
  expect(objects).toEqual(render({ subnets: [WEB] }).objects)
  expect(objects.has('subnet-web')).toBe(true)
})

it('a VPC refuses a duplicate subnet name, and a subnets field that is neither a list nor a map', () => {
  expect(() => render({ subnets: [WEB, WEB] })).toThrow('the name "web" is used twice')
  expect(() => render({ subnets: 'web' })).toThrow('expected a list or a map by name')
})

it("a subnet allows traffic with the other subnets of its VPC and with the destinations of the VPC's routes", () => {
  expect(render(app.example).objects.get('subnet-web')?.spec).toMatchObject({
    allowSubnets: ['10.1.0.0/24', '10.2.0.0/24', 'fd00:2::/64', '10.9.0.0/16'],
  })
})

const peersWith = (vpcName: string): Instance['spec'] => ({
  peers: [{ tenantNamespace: 'tenant-shop', vpcName }],
})

/** Renders the VPC "b" while a Vpc with the ID of its peer "a" belongs to a tenant. */
function besidePeer(tenant: string, spec: object = {}): Rendered {
  const metadata = { annotations: { 'apps.keelson.io/tenant': tenant } }
  return render(peersWith('a'), 'b', { [render({}).glance.version]: { metadata, spec } })
}

it("a peered VPC reports the peer's address on the peering link as the next hop", () => {
  const [, hop] = /next hop to b is ([\d.]+)$/.exec(render(peersWith('b')).progress) ?? []
  expect(besidePeer('tenant-shop').objects.get('vpc')?.spec).toMatchObject({
    vpcPeerings: [{ localConnectIP: `${hop}/30` }],
  })
})

it("a VPC does not peer with another tenant's VPC that has the same ID as the requested peer", () => {
  expect(besidePeer('tenant-bank').objects.get('vpc')?.spec).toMatchObject({ vpcPeerings: [] })
})

it('a VPC warns about a peering until the other VPC requests the peering too', () => {
  expect(besidePeer('tenant-shop').warnings.join()).toContain('does not list this VPC')
  const vpcPeerings = [{ remoteVpc: render({}, 'b').glance.version }]
  expect(besidePeer('tenant-shop', { vpcPeerings }).warnings).toEqual([])
})

it.each([
  [{ subnets: { web: { cidr: '10.1.0.0/33' } } }, '10.1.0.0/33 of web is not a valid CIDR'],
  [{ subnets: [WEB, { name: 'all', cidr: '10.0.0.0/8' }] }, 'of web overlaps 10.0.0.0/8 of all'],
  [{ subnets: { a: { cidr: 'fd00::/64' }, b: { cidr: '10.0.0.0/8,FD00::/48' } } }, 'overlaps'],
  [{ routes: [{ cidr: '10.9/16', nextHopIP: '10.1.0.9' }] }, '10.9/16 is not a valid CIDR'],
  [{ routes: [{ cidr: '10.9.0.1', nextHopIP: '10.1.0.9/24' }] }, 'is not an IP address'],
  [peersWith('a'), 'cannot peer with itself'],
])('a VPC refuses the invalid spec %j', (spec, message) => {
  expect(() => render(spec)).toThrow(message)
})

it("a subnet's CIDR can be enlarged, but not changed in a way that changes its gateway address", () => {
  const [, id = ''] = /web is network (\S+)/.exec(render({ subnets: [WEB] }).progress) ?? []
  const change = (cidr: string): Rendered =>
    render({ subnets: { web: { cidr } } }, 'a', { [id]: { spec: { gateway: '10.1.0.1' } } })

  expect(change('10.1.0.0/23').objects.get('subnet-web')?.metadata.name).toBe(id)
  expect(() => change('10.2.0.0/24')).toThrow('must keep its gateway 10.1.0.1')
})

it('a VPC is refused if another VPC already has its ID', () => {
  const live = { vpc: render({}, 'b').objects.get('vpc') }
  expect(render({}, 'b', live).objects.has('vpc')).toBe(true)
  expect(() => render({}, 'a', live)).toThrow('another VPC has the ID')
})

it('a VPC accepts a peer that is listed twice', () => {
  const peer = { tenantNamespace: 'tenant-shop', vpcName: 'b' }
  const instance = { name: 'a', namespace: 'tenant-shop', live: {}, passwords: {} }
  expect(Object.keys(app.reads({ ...instance, spec: { peers: [peer, peer] } }))).toHaveLength(1)
})

it('a VPC does not apply changes to a subnet that is being deleted', () => {
  const spec = { subnets: [WEB] }
  const id = render(spec).objects.get('subnet-web')!.metadata.name
  const { isReady, objects, progress } = render(spec, 'a', {
    vpc: { status: { standby: true } },
    [id]: {
      metadata: { deletionTimestamp: '2030-01-31T12:00:00Z' },
      spec: { gateway: '10.9.0.1' },
    },
  })

  expect([isReady, ...objects.keys()]).toEqual([false, 'vpc'])
  expect(progress).toContain('the previous web is being deleted')
})
