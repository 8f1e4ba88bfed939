import { LoadBalancer, type LoadBalancerSpec } from '@keelson/shared/api'
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import { createFakeCluster, type FakeCluster } from '../../testing/index.ts'

let cluster: FakeCluster
let asked: (LoadBalancerSpec | undefined)[]

const TCP = 2
const BALANCER = LoadBalancer.fromPartial({
  meta: { name: 'web', uid: 'u', resourceVersion: 7n },
  spec: {
    router: 'shop',
    machineSelector: 'tier=web',
    ports: [{ protocol: TCP, port: 443, targetPort: 8443 }],
  },
  status: {
    address: '192.0.2.20',
    machines: [
      { name: 'web-1', address: '10.1.0.2' },
      { name: 'web-2', address: '10.1.0.3', message: 'it does not run' },
    ],
  },
})

beforeAll(async () => {
  cluster = await createFakeCluster()
})
afterAll(() => cluster.close())
beforeEach(() => {
  asked = []
  cluster.services = {
    loadBalancers: {
      async createLoadBalancer({ spec }) {
        asked.push(spec)
        return { loadBalancer: BALANCER }
      },
      async updateLoadBalancer({ spec }) {
        asked.push(spec)
        return { loadBalancer: BALANCER }
      },
      getLoadBalancer: async () => ({ loadBalancer: BALANCER }),
    },
  }
})

it('"load-balancer create" sends the ports and the selector for the backend VMs', async () => {
  const line = 'load-balancer create web --router shop --select tier=web'
  const { stdout } = await cluster.run(`${line} --port tcp:443=8443 --port udp:53`)
  expect(asked).toMatchObject([
    {
      router: 'shop',
      network: '',
      address: '',
      machineSelector: 'tier=web',
      ports: [
        { protocol: TCP, port: 443, targetPort: 8443 },
        { port: 53, targetPort: 53 },
      ],
    },
  ])
  expect(stdout).toMatch(/^web +192.0.2.20 +tcp:443=8443 +1\/2 +shop +outside /m)
})

it('"load-balancer update" keeps the fields for which no flag is given', async () => {
  await cluster.run('load-balancer update web --select tier=new')
  expect(asked).toMatchObject([{ ...BALANCER.spec, machineSelector: 'tier=new' }])
})

it.each([
  ['create web --port tcp:80', '--router is missing'],
  ['create web --router shop', '--port is missing'],
  ['create web --router shop --port icmp:1', 'must have the form tcp:443'],
])('refuses "load-balancer %s" with a usage error', async (line, message) => {
  const { code, stderr } = await cluster.run(`load-balancer ${line}`)
  expect([code, stderr, asked]).toEqual([2, expect.stringContaining(message), []])
})

it('"load-balancer show" explains why a backend receives no traffic', async () => {
  const { stdout } = await cluster.run('load-balancer show web')
  expect(stdout).toMatch(/web-2 +10.1.0.3 +it does not run/)
})
