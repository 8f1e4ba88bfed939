import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Network, NetworkKind, type NetworkSpec, Router } from '@keelson/shared/api'
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import { createFakeCluster, type FakeCluster } from '../../testing/index.ts'

const PEER = { address: '192.0.2.1', asn: 64_500 }
const PUBLIC = Network.fromPartial({
  meta: { name: 'public', uid: 'u', resourceVersion: 7n },
  spec: {
    kind: NetworkKind.NETWORK_KIND_FLAT,
    physicalNetwork: 'public',
    routedRanges: ['2001:db8:100::/48'],
    bgp: { asn: 64_512, peers: [PEER] },
  },
  status: {
    hasBgpPassword: true,
    routedRanges: [{ cidr: '2001:db8:100::/48', totalAddresses: 65_536n, usedAddresses: 1n }],
    bgpSpeakers: [{ node: 'n1', addresses: ['192.0.2.100'], message: 'no session with 192.0.2.1' }],
  },
})

const EDGE = Router.fromPartial({
  meta: { name: 'edge' },
  spec: { exit: { network: 'public' } },
  status: {
    upstreamRoutes: [{ destination: '198.51.100.8/32', nextHop: '192.0.2.100' }],
  },
})

let cluster: FakeCluster
let directory: string
let specs: (NetworkSpec | undefined)[]
let passwords: (string | undefined)[]

beforeAll(async () => {
  cluster = await createFakeCluster()
  directory = await mkdtemp(join(tmpdir(), 'keelson-bgp-'))
})
afterAll(() => Promise.all([cluster.close(), rm(directory, { recursive: true })]))
beforeEach(() => {
  specs = []
  passwords = []
  cluster.services = {
    networks: {
      getNetwork: async () => ({ network: PUBLIC }),
      async updateNetwork({ spec }) {
        specs.push(spec)
        return { network: PUBLIC }
      },
      async setNetworkSecrets({ bgpPassword, dryRun }) {
        if (!dryRun) passwords.push(bgpPassword)
        return { network: PUBLIC }
      },
    },
    routers: {
      getRouter: async () => ({ router: EDGE }),
    },
  }
})

it('"network update" can change one BGP setting while keeping the others, and can turn BGP off', async () => {
  await cluster.run('network update public --bfd')
  await cluster.run('network update public --bgp-peer none')
  expect(specs).toMatchObject([
    { routedRanges: ['2001:db8:100::/48'], bgp: { asn: 64_512, peers: [PEER], bfd: true } },
    { routedRanges: ['2001:db8:100::/48'], bgp: undefined },
  ])
})

it('"network update" reads the BGP password from a file, and refuses an invalid password before changing anything', async () => {
  const file = join(directory, 'password')
  await writeFile(file, 'open "sesame"\n')

  const { stderr } = await cluster.run(`network update public --bfd --bgp-password-file ${file}`)
  expect(stderr).toContain('without double quotes')
  expect(stderr).not.toContain('sesame')
  expect(specs).toEqual([])

  await writeFile(file, 'sesame\n')

  for (const flags of [`${file} --dry-run`, file, 'none']) {
    await cluster.run(`network update public --bgp-password-file ${flags}`)
  }

  expect(passwords).toEqual(['sesame', ''])
})

it('"network show" prints the routed ranges and BGP speakers, and "router show" prints the routes to add upstream', async () => {
  const { stdout } = await cluster.run('network show public')
  expect(stdout).toContain('AS 64512 to 192.0.2.1 (AS 64500), password')
  expect(stdout).toMatch(/2001:db8:100::\/48 +1\/65536 +\/64 prefixes/)
  expect(stdout).toMatch(/n1 +192.0.2.100 +no +no session with 192.0.2.1/)
  expect((await cluster.run('router show edge')).stdout).toMatch(
    /Routes to add on the upstream router:\n.*\n +198.51.100.8\/32 +192.0.2.100/,
  )
})
