/** A VM from only a name and an image: the catalog on a local mirror, saved keys and defaults. */

import { hash, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { findCatalogImage } from '@keelson/shared/image-catalog'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { type Cluster, startCluster } from './cluster.ts'

const CONTENT = randomBytes(3 << 19)
const keyOf = (owner: string): string =>
  `ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI${'A'.repeat(43)} ${owner}`

const vmManifest = (name: string, rest = ''): string =>
  `virtualMachine: {meta: {name: ${name}}, spec: {${rest} disks: [{name: root, newVolume: {spec: {image: debian-13}}}]}}`

const files = new Map<string, Buffer | string>()
const mirror = createServer(({ url = '' }, response) => {
  response.statusCode = files.has(url) ? 200 : 404
  response.end(files.get(url))
})

let cluster: Cluster

function publish(name: string, listOf: (file: string) => string): void {
  const { checksumFile, file } = findCatalogImage(name)!
  files.set(`/${name}/${file}`, CONTENT).set(`/${name}/${checksumFile}`, listOf(file))
}

const specOf = async (name: string) => (await cluster.show('vm', name)).spec

beforeAll(async () => {
  await once(mirror.listen(0, '127.0.0.1'), 'listening')
  cluster = await startCluster()
  const { port } = mirror.address() as AddressInfo
  await cluster.ok(`cluster settings set image.mirror=http://127.0.0.1:${port}/`)

  for (const rack of 'abc') {
    await cluster.ok(`pool create main --node sim-${rack}-01 --kind FILE_THIN --path /pool`)
  }
})
afterAll(async () => {
  await cluster[Symbol.asyncDispose]()
  mirror.close()
})

it('refuses an image that does not match its published checksum, and retries', async () => {
  const create = 'vm create old --image debian-13'
  expect(await cluster.ok(`${create} --dry-run`)).toContain('would be imported')
  expect((await cluster.run(create)).stderr).toContain('SHA512SUMS answers 404')
  publish('debian-13', (file) => `${hash('sha512', 'other')}  ${file}\n`)
  expect((await cluster.run(create)).stderr).toContain('checksum mismatch')
  publish(
    'debian-13',
    (file) => `${'0'.repeat(128)}  ${file}.json\n${hash('sha512', CONTENT)}  ${file}\n`,
  )
  expect(await cluster.run(create)).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('has no SSH key'),
  })

  const { spec, status } = await cluster.show('image', 'debian-13')
  expect([spec, status.sha256]).toEqual([{ catalog: 'debian-13' }, hash('sha256', CONTENT)])
})

it.each([
  ['ubuntu-24-04', (file: string) => `\ufeff${hash('sha256', CONTENT)} *${file}\r\n`],
  [
    'rocky-9',
    (file: string) => `# ${file}: 1 bytes\nSHA256 (${file}) = ${hash('sha256', CONTENT)}`,
  ],
])('reads the checksum list of %s', async (name, listOf) => {
  publish(name, listOf)
  expect(await cluster.ok(`image create ${name}`)).toContain('Ready')
})

it('applies the same defaults to VMs from the CLI and from manifests, and new defaults change no existing resource', async () => {
  const subnet = (name: string): string =>
    `network: {meta: {name: ${name}}, spec: {subnets: [{cidr: 10.${name === 'bare' ? 9 : 1}.0.0/24}]}}`

  await cluster.ok('apply', subnet('bare'))
  await cluster.ok('class create default --replicas 3')
  await cluster.ok('apply', `sshKey: {meta: {name: laptop}, spec: {publicKey: ${keyOf('admin')}}}`)
  await cluster.ok(
    'cluster settings set vm.cpus=1 vm.disk-size=20GiB vm.network=default vm.storage-class=default network.subnet-defaults=on',
  )
  expect((await cluster.run('vm create web --image debian-13')).stderr).toContain(
    'network "default" does not exist',
  )
  await cluster.ok('apply', subnet('default'))
  expect((await cluster.show('network', 'default')).spec.subnets).toMatchObject([
    { gateway: '10.1.0.1', dhcp: {} },
  ])
  await cluster.ok('vm create web --image debian-13')
  await cluster.ok('apply', vmManifest('db'))

  for (const name of ['web', 'db']) {
    expect(await specOf(name)).toMatchObject({
      compute: { vcpus: 1, memoryBytes: String(2 ** 31) },
      disks: [{ newVolume: { spec: { sizeBytes: String(20 * 2 ** 30), replicas: 3 } } }],
      interfaces: [{ network: 'default' }],
      cloudInit: { sshKeys: [keyOf('admin')], loginUser: 'debian', installGuestAgent: true },
    })
  }

  await cluster.ok('cluster settings set vm.cpus=4 vm.disk-size=30GiB')

  for (const manifest of [vmManifest('db'), vmManifest('old'), subnet('bare'), subnet('default')]) {
    expect(await cluster.ok('apply', manifest)).toContain('as it should be')
  }

  for (const name of ['old', 'web']) await cluster.ok(`vm create ${name} --image debian-13`)
  expect((await specOf('old')).interfaces).toBeUndefined()
})

it('adds no default interface or SSH key if the manifest has an empty list for them', async () => {
  const manifest = vmManifest('alone', 'interfaces: [], cloudInit: {sshKeys: []},')
  await cluster.ok('apply', manifest)
  const { cloudInit, interfaces } = await specOf('alone')
  expect([interfaces, cloudInit.sshKeys]).toEqual([undefined, undefined])
  expect(await cluster.ok('apply', manifest)).toContain('as it should be')
})

it("never gives a VM another owner's key, network or image", async () => {
  await cluster.ok('tenant create shop')
  const { token } = JSON.parse(
    await cluster.ok('cluster token create --user shop --role admin --tenant shop -o json'),
  )

  await cluster.ok('vm create first --image debian-13', undefined, token)

  const { cloudInit, interfaces } = await specOf('shop/first')
  expect([interfaces, cloudInit.sshKeys]).toEqual([undefined, undefined])
  await cluster.ok(
    'apply',
    `sshKey: {meta: {name: laptop}, spec: {publicKey: ${keyOf('shop')}}}`,
    token,
  )
  await cluster.ok('network create default --subnet 10.2.0.0/24', undefined, token)
  publish('debian-12', (file) => `${hash('sha512', CONTENT)}  ${file}`)
  await cluster.ok('vm create second --image debian-12', undefined, token)
  expect((await specOf('shop/second')).cloudInit.sshKeys).toEqual([keyOf('shop')])
  expect((await cluster.show('vm', 'shop/second')).status.interfaces[0].ipAddresses).toEqual([
    '10.2.0.2',
  ])
  await cluster.ok('vm create third --image debian-12')
  expect((await cluster.show('image', 'debian-12')).meta.tenant).toBeUndefined()
  expect((await specOf('third')).cloudInit.sshKeys).toEqual([keyOf('admin')])
})

it('lets a VM opt out of the guest agent, and keeps that choice through updates', async () => {
  await cluster.ok('vm create lean --image debian-13 --no-guest-agent --halted')
  await cluster.ok('vm reinstall lean --image debian-12')
  await cluster.ok('apply', vmManifest('plain', 'cloudInit: {installGuestAgent: false},'))
  await cluster.ok('apply', vmManifest('plain', 'cloudInit: {userData: "#!/bin/sh"},'))

  for (const name of ['lean', 'plain']) {
    expect((await specOf(name)).cloudInit.installGuestAgent).toBe(false)
  }
})

it('warns about user data that does not create the login user', async ({ onTestFinished }) => {
  const directory = await mkdtemp(join(tmpdir(), 'keelson-user-data-'))
  onTestFinished(() => rm(directory, { recursive: true }))

  const file = join(directory, 'users.yaml')
  await writeFile(file, '#cloud-config\nusers:\n  - name: deploy\n')

  const warnings = async (flags: string): Promise<string> =>
    (await cluster.run(`vm create own --image debian-13 --user-data ${file} ${flags}`)).stderr

  expect(await warnings('--dry-run')).toContain('--login-user')
  expect(await warnings('--dry-run --count 2')).toContain('--login-user')
  expect(await warnings('--login-user deploy')).toContain('To log in')
})

it('creates a KubeVirt VM from a catalog image, without the guest agent', async () => {
  await cluster.ok('cluster settings set vm.engine=kubevirt')
  await cluster.ok('vm create pod --image debian-13 --halted')

  const { cloudInit } = await specOf('pod')
  expect(cloudInit).toEqual({ sshKeys: [keyOf('admin')], loginUser: 'debian' })
})
