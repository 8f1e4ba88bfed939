/** Tests of a tenant's KubeVirt VMs, which share the control plane of machines.test.ts. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { askerOf } from '../machines/life.ts'
import type { Driver } from './driver.ts'
import { virtctl } from './kubevirt.ts'

const NAMESPACE = 'tenant-test'
const KEY = `ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI${'A'.repeat(43)}`
const USER_DATA = '#cloud-config\nruncmd: ["echo grüße: $HOME"]\n'
const POLL = { interval: 1_000 }

interface ListedVm {
  readonly status: { readonly conditions: { type: string }[]; readonly phase: string }
}

/** Registers the tests. The tenant "test" must have only running VMs. */
export function tenantVmTests(driver: () => Driver): void {
  it('passes the keys, user data and addresses from "keelson vm create" to KubeVirt', () =>
    passesSeed(driver()))
  it('keeps every VM of a suspended tenant stopped', () => suspendsVms(driver()))
  it('deletes the cloud-init Secrets with their VM', () => deletesSeed(driver()))
}

function clientsOf({ keelson, kubernetes }: Driver) {
  return {
    keelson: askerOf(keelson.keelson),
    get: (...args: string[]) => kubernetes.kubectl('get', '-n', NAMESPACE, ...args),
  }
}

async function passesSeed(driver: Driver): Promise<void> {
  const { get, keelson } = clientsOf(driver)
  const keyFile = join(driver.keelson.directory, 'key.pub')
  const dataFile = join(driver.keelson.directory, 'user-data')
  await writeFile(keyFile, KEY)
  await writeFile(dataFile, USER_DATA)

  await keelson('network create seed-lan --subnet 10.2.0.0/24 --no-dhcp --tenant test')

  const flags = `--network seed-lan --ssh-key ${keyFile} --user-data ${dataFile}`
  await keelson(`vm create seeded --tenant test --cpu 1 --memory 1GiB ${flags} --wait`)

  const { spec } = JSON.parse(await get('virtualmachineinstance/test--seeded', '-o=json'))
  const read = (secret: string, key: string) =>
    get('secret', secret, `-o=go-template={{.data.${key} | base64decode}}`)

  const { networkDataSecretRef, secretRef } = spec.volumes[0].cloudInitNoCloud
  const { secretName } = spec.accessCredentials[0].sshPublicKey.source.secret
  expect(await read(secretRef.name, 'userdata')).toBe(USER_DATA)
  expect(await read(secretName, 'key0')).toBe(KEY)

  const [port] = (await keelson('vm show seeded')).virtualMachine.status.interfaces
  const { ethernets } = JSON.parse(await read(networkDataSecretRef.name, 'networkdata'))
  expect(spec.domain.devices.interfaces).toMatchObject([{ macAddress: port.macAddress }])
  expect(Object.values(ethernets)).toMatchObject([
    { match: { macaddress: port.macAddress }, addresses: [`${port.ipAddresses[0]}/24`] },
  ])
}

async function suspendsVms(driver: Driver): Promise<void> {
  const { get, keelson } = clientsOf(driver)
  const guests = () => get('virtualmachineinstances', '-o=name')
  const states = async () => (await keelson('vm list')).virtualMachines.map(stateOf)

  // Besides VMInstances and a VM from the CLI, the tenant has one from another controller.
  const domain = { cpu: { cores: 1 }, memory: { guest: '1Gi' }, devices: {} }
  await driver.kubernetes.apply({
    apiVersion: 'kubevirt.io/v1',
    kind: 'VirtualMachine',
    metadata: { name: 'worker', namespace: NAMESPACE },
    spec: { runStrategy: 'Always', template: { spec: { domain } } },
  })
  await expect.poll(guests, POLL).toMatch('worker')

  const before = await guests()
  const all = (state: string) => before.trim().split('\n').fill(state)
  await expect.poll(states, POLL).toEqual(all('RUNNING'))

  const { unaffectedVms = [] } = await keelson('tenant suspend test --stop-vms')
  expect(unaffectedVms).toEqual([])
  await expect.poll(guests, POLL).toBe('')
  await expect.poll(states, POLL).toEqual(all('STOPPED, held'))

  const worker = 'virtualmachines.kubevirt.io/worker'
  await virtctl(driver.kubernetes, 'start', NAMESPACE, 'worker')
  await expect.poll(() => get(worker, '-o=jsonpath={.spec.runStrategy}'), POLL).toBe('Halted')

  await keelson('tenant resume test')
  await expect.poll(states, POLL).toEqual(all('RUNNING'))
  await expect.poll(guests, POLL).toBe(before)
  await driver.kubernetes.kubectl('delete', worker, '-n', NAMESPACE)
}

function stateOf({ status }: ListedVm): string {
  const phase = status.phase.replace('VIRTUAL_MACHINE_PHASE_', '')
  return status.conditions.some(({ type }) => type === 'Held') ? `${phase}, held` : phase
}

async function deletesSeed(driver: Driver): Promise<void> {
  const { get, keelson } = clientsOf(driver)
  const secrets = () => get('secrets', '-l', 'keelson.io/machine=test--seeded', '-o=name')
  expect(await secrets()).toMatch(/cloud-init-.*ssh-keys-/s)

  await keelson('vm delete seeded')
  await expect.poll(secrets, POLL).toBe('')
  await keelson('network delete seed-lan')
}
