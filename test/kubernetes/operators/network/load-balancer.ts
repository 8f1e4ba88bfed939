/** Apps with `external: true`, and a client on the node's LAN. */
import { beforeAll, expect, it } from 'vitest'
import { addImage, HAPROXY } from '../../node/index.ts'
import { CORE, eventually, type Tenant, testApp } from '../apps/tenant.ts'
import { startHost } from './hosts.ts'

const CLIENT = '192.0.2.2'
const ADDRESS = '192.0.2.100'
const SECOND_ADDRESS = '192.0.2.101'
/** The client has no route through the node, so it depends on MetalLB's ARP replies. */
const CONNECT_CLIENT = `[ -e /run/netns/client ] && exit
  ip netns add client
  ip link add lan up type veth peer name lan netns client
  ip address add 192.0.2.1/24 dev lan
  ip -n client address add ${CLIENT}/24 dev lan
  ip -n client link set lo up
  ip -n client link set lan up`

const NO_ADDRESS = /^Ready: .*Service \S+ has no external address: .*missing or exhausted/
const HAS_ADDRESS = /^Ready: 1 of 1 balancers are ready$/

export function loadBalancerTests(tenant: () => Tenant): void {
  const first = testApp(tenant, 'TCPBalancer', 'first')
  const second = testApp(tenant, 'TCPBalancer', 'second')
  let spec: object

  /** The response, or curl's error. */
  function get(address: string): Promise<string> {
    const script = `ip neighbour flush all; curl -sS --max-time 10 http://${address} 2>&1 || true`
    return tenant().node.exec('ip', 'netns', 'exec', 'client', 'sh', '-c', script)
  }

  function configure(kind: string, spec: object): Promise<void> {
    const metadata = { name: 'public', namespace: 'cozy-metallb' }
    const object = { apiVersion: 'metallb.io/v1beta1', kind, metadata, spec }

    // The webhook starts later than its pod is ready.
    return eventually(() => tenant().node.apply(object)).toEqual(undefined)
  }

  beforeAll(async () => {
    await addImage(tenant().node, HAPROXY)
    await tenant().node.exec('sh', '-ec', CONNECT_CLIENT)
    const { podAddress } = await startHost(tenant(), 'origin')
    const httpAndHttps = { endpoints: [podAddress], targetPorts: { http: 8080, https: 8080 } }
    spec = { external: true, httpAndHttps, replicas: 1, whitelistHTTP: true, whitelist: [CLIENT] }
  })

  it('reports that MetalLB has no address pool', async () => {
    await first.apply(spec, NO_ADDRESS)
    expect((await first.status()).conditions[1]).toMatchObject({ type: 'Warning' })
  })

  it('serves a whitelisted client once the address is advertised', async () => {
    await configure('IPAddressPool', { addresses: [`${ADDRESS}/32`] })
    await first.reaches(HAS_ADDRESS)
    expect((await first.status()).conditions).toHaveLength(1)
    expect(await get(ADDRESS)).toMatch('Failed to connect')
    await configure('L2Advertisement', {})
    await eventually(() => get(ADDRESS)).toEqual('origin\n')
  })

  it('reports an exhausted address pool, and reassigns an address once it is released', async () => {
    await second.apply({ ...spec, whitelist: ['192.0.2.3'] }, NO_ADDRESS)
    const events = `${CORE}/events?fieldSelector=involvedObject.name=tcp-balancer-second-haproxy`
    await eventually(async () => JSON.stringify(await tenant().ask('GET', events))).toMatch(
      'no available IPs',
    )
    expect(await get(ADDRESS)).toBe('origin\n')
    await first.apply({ external: false })
    await second.reaches(HAS_ADDRESS)
    await eventually(() => get(ADDRESS)).toMatch(/Empty reply|reset by peer/)
  })

  it('assigns an address from an enlarged pool, and keeps the address when a pod is lost', async () => {
    await first.apply({ external: true }, NO_ADDRESS)
    await configure('IPAddressPool', { addresses: [`${ADDRESS}-${SECOND_ADDRESS}`] })
    await first.reaches(HAS_ADDRESS)
    await first.killPods()
    await eventually(() => get(SECOND_ADDRESS)).toEqual('origin\n')
  })

  it('stops answering at the addresses of deleted apps', async () => {
    await Promise.all([first.remove(), second.remove()])

    for (const address of [ADDRESS, SECOND_ADDRESS]) {
      await eventually(() => get(address)).toMatch('Failed to connect')
    }
  })
}
