import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { type Instance, loadApp, type Rendered } from './index.ts'

const file = new URL('../../../bundles/apps/virtualprivatecloud.yaml', import.meta.url)
const app = loadApp(readFileSync(file, 'utf8'), 'virtualprivatecloud.yaml')
const render = (spec: Instance['spec'], name = 'a'): Rendered =>
  app.render({ name, namespace: 'tenant-shop', spec, live: {}, passwords: {} })
const WEB = { name: 'web', cidr: '10.1.0.0/24' }

it('renders a map of subnets like the list', () => {
  const { objects } = render({ subnets: { web: { cidr: WEB.cidr } } })
  expect(objects).toEqual(render({ subnets: [WEB] }).objects)
  expect(objects.has('subnet-web')).toBe(true)
})

it('refuses a repeated name and a scalar', () => {
  expect(() => render({ subnets: [WEB, WEB] })).toThrow('the name "web" is used twice')
  expect(() => render({ subnets: 'web' })).toThrow('expected a list or a map by name')
})

it('allows traffic with the other subnets and the destinations of routes', () => {
  expect(render(app.example).objects.get('subnet-web')?.spec).toMatchObject({
    allowSubnets: ['10.1.0.0/24', '10.2.0.0/24', 'fd00:2::/64', '10.9.0.0/16'],
  })
})

it("reports the peer's end of the link as the next hop", () => {
  const peered = (name: string, vpcName: string): Rendered =>
    render({ peers: [{ tenantNamespace: 'tenant-shop', vpcName }] }, name)
  const [, hop] = /next hop to b is ([\d.]+)$/.exec(peered('a', 'b').progress) ?? []
  expect(peered('b', 'a').objects.get('vpc')?.spec).toMatchObject({
    vpcPeerings: [{ localConnectIP: `${hop}/30` }],
  })
})
