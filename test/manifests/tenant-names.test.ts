/** Tenants with the same names on one node, through the CLI and manifests. */
import { afterAll, beforeAll, expect, it } from 'vitest'
import { type Cluster, startCluster } from './cluster.ts'

const stack = (tenant = ''): string => `---
virtualMachine:
  meta: {name: web, tenant: "${tenant}"}
  spec:
    compute: {vcpus: 1, memoryBytes: 1GiB}
    disks: [{name: root, newVolume: {spec: {sizeBytes: 1GiB}}}, {name: data, volume: data}]
    interfaces: [{name: eth0, network: lan}]
network: {meta: {name: lan, tenant: "${tenant}"}, spec: {subnets: [{cidr: 10.1.0.0/24}]}}
volumes:
- {meta: {name: data, tenant: "${tenant}"}, spec: {sizeBytes: 1GiB}}
- {meta: {name: copy, tenant: "${tenant}"}, spec: {sizeBytes: 1GiB, sourceSnapshot: daily}}
snapshot: {meta: {name: daily, tenant: "${tenant}"}, spec: {volume: data}}
`

let cluster: Cluster
beforeAll(async () => {
  cluster = await startCluster()

  // The only pool, so that all VMs run on this node.
  await cluster.ok('pool create local --node sim-a-01 --kind FILE_THIN --path /pool')

  for (const name of ['red', 'blue', 'shop', 'bank', 'lab']) {
    await cluster.ok(`tenant create ${name}`)
  }
})
afterAll(() => cluster?.[Symbol.asyncDispose]())

async function tokenOf(tenant: string): Promise<string> {
  const line = `cluster token create --user ada --role admin --tenant ${tenant} -o json`
  return JSON.parse(await cluster.ok(line)).token
}

async function expectRunning(tenant: string): Promise<void> {
  const status = async () => (await cluster.show('vm', `web --tenant ${tenant}`)).status
  await expect.poll(async () => (await status()).phase).toBe('VIRTUAL_MACHINE_PHASE_RUNNING')

  const { disks, interfaces, node } = await status()
  expect([node, disks.at(-1).volume, interfaces[0].network]).toEqual([
    'sim-a-01',
    `${tenant}/data`,
    `${tenant}/lan`,
  ])

  const { replicas } = (await cluster.show('volume', `${tenant}/data`)).status
  expect(replicas[0].devicePath).toMatch(new RegExp(`/${tenant}--data$`))
}

it('applies one manifest in which two tenants use the same resource names', async () => {
  const file = stack('red') + stack('blue')
  expect(await cluster.ok('apply', file)).toContain('vm/blue/web created')
  await expectRunning('red')
  await expectRunning('blue')
  await cluster.ok('diff', file)
  await cluster.ok('diff --tenant red', stack())
  expect((await cluster.run('apply --tenant red', file)).stderr).toContain('both "blue" and "red"')
})

it('two tenants can create resources of the same names with the CLI, one with its token and the other through --tenant', async () => {
  const token = await tokenOf('shop')
  for (const line of [
    'network create lan --subnet 10.1.0.0/24',
    'volume create data --size 1GiB',
    'snapshot create daily --volume data',
    'vm create web --cpu 1 --memory 1GiB --volume data --network lan',
    'vm label web tier=front',
    'volume update data --size 2GiB',
  ]) {
    expect(await cluster.ok(line, undefined, token)).not.toContain('shop/')
    await cluster.ok(`${line} --tenant bank`)
  }

  await expectRunning('shop')
  await expectRunning('bank')

  for (const verb of ['delete', 'watch']) {
    expect(await cluster.run(`vm ${verb} web`)).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('bank/web, blue/web, red/web, shop/web'),
    })
  }

  expect(await cluster.ok('vm explain shop/web')).toContain('sim-a-01')
})

it("creates the resources of a manifest that names no tenant in the caller's own tenant", async () => {
  for (const token of [undefined, await tokenOf('lab')]) {
    expect(await cluster.ok('apply', stack(), token)).toContain('vm/web created')
    await cluster.ok('diff', stack(), token)
  }

  await expectRunning('lab')
  await cluster.ok('volume create red/logs --size 1GiB')
  const { stderr, stdout } = await cluster.run(
    'apply',
    'volume: {meta: {name: logs}, spec: {sizeBytes: 2GiB}}',
  )

  expect([stdout, stderr]).toEqual([
    'volume/logs created\n',
    expect.stringContaining('not red/logs'),
  ])
})

it('"keelson diff" finds no difference in an export, whether of one tenant or of all', async () => {
  const exported = await cluster.ok('export --tenant red')
  expect(exported).not.toContain('blue')
  await cluster.ok('diff', exported)
  await cluster.ok('diff', await cluster.ok('export vm volume snapshot network'))
})

it('matches selectors and names only within the tenant that --tenant names', async () => {
  expect(await cluster.ok('volume list --tenant bank -o name')).toBe('volume/bank/data\n')
  expect(await cluster.ok('vm delete -l tier=front --tenant bank --yes -o name')).toBe(
    'vm/bank/web\n',
  )
  expect((await cluster.run('volume delete logs --tenant bank')).code).toBe(7)
  expect((await cluster.run('vm delete shop/web --tenant bank')).code).toBe(2)
  await expectRunning('shop')
})
