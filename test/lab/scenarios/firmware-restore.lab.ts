/** UEFI variables and TPM state from a backup, on a new cluster with libvirt, OVMF and swtpm. */
import { X509Certificate } from 'node:crypto'
import { open, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { execute } from '../../e2e/cluster.ts'
import { untilPhase } from '../../machines/life.ts'
import { type NamespaceNode, startNamespaceNode } from '../../machines/namespace-node.ts'
import { temporaryDirectory } from '../../programs/index.ts'

const MARKER = 'enrolled by the owner'
/** The firmware uses neither the variable store nor its spare area at this offset. */
const MARKER_OFFSET = 0x40800
/** The start of an X.509 v3 certificate in DER, as hexadecimal digits. */
const CERTIFICATE = /3082.{4}3082.{4}a003020102.*/

async function firmwareFiles(
  node: NamespaceNode,
  vm: string,
): Promise<{ readonly tpm: string; readonly uefi: string }> {
  const { uid } = (await node.ask(`vm show ${vm}`)).virtualMachine.meta
  const libvirt = `/proc/${node.pid}/root/var/lib/libvirt`
  return {
    tpm: join(libvirt, 'swtpm', uid, 'tpm2/tpm2-00.permall'),
    uefi: join(libvirt, 'qemu/nvram', `${uid}_VARS.fd`),
  }
}

/** A TPM's state changes at each boot, but the certificate of its endorsement key does not. */
async function tpmIdentity(path: string): Promise<string> {
  const [der = ''] = CERTIFICATE.exec(await readFile(path, 'hex')) ?? []
  return new X509Certificate(Buffer.from(der, 'hex')).fingerprint256
}

async function readVolume(node: NamespaceNode, name: string): Promise<Buffer> {
  const { volume } = await node.ask(`volume show ${name}`)
  return readFile(`/proc/${node.pid}/root${volume.status.replicas[0].devicePath}`)
}

/** The guest has no operating system, so it would ignore the shutdown request for two minutes. */
async function powerOff(node: NamespaceNode, vm: string): Promise<void> {
  const { uid } = (await node.ask(`vm stop ${vm}`)).virtualMachine.meta
  const args = ['--all', `--target=${node.pid}`, 'virsh', 'destroy', uid]
  expect(await execute('/usr/bin/nsenter', args, {})).toMatchObject({ code: 0 })
  await untilPhase(node.ask, vm, 'STOPPED')
}

it('restores the firmware state of a running and of a stopped VM', async () => {
  await using offsite = await temporaryDirectory()
  const key = join(offsite.path, 'key')
  const connect = `backup-target create nas --location ${join(offsite.path, 'backups')}`

  await using lost = await startNamespaceNode()
  await lost.ask(`${connect} --save-key ${key} --timeout 10m`)
  await lost.ask('vm create web --cpu 1 --memory 128MiB --disk 8MiB --firmware uefi --tpm')
  await untilPhase(lost.ask, 'web', 'RUNNING')

  const original = await firmwareFiles(lost, 'web')
  const identity = await tpmIdentity(original.tpm)
  await using variables = await open(original.uefi, 'r+')
  await variables.write(MARKER, MARKER_OFFSET)
  await variables.close()
  await lost.ask('backup create running --vm web')
  await powerOff(lost, 'web')
  await lost.ask('backup create stopped --vm web')

  const saved = await readVolume(lost, 'web-firmware')
  await lost[Symbol.asyncDispose]()

  await using fresh = await startNamespaceNode()
  await fresh.ask(`${connect} --key-file ${key} --read-only --timeout 10m`)
  await fresh.ask('backup restore running --name web')
  await fresh.ask('backup restore stopped --name copy')
  expect(saved.equals(await readVolume(fresh, 'copy-firmware'))).toBe(true)

  for (const vm of ['web', 'copy']) {
    await fresh.ask(`vm start ${vm}`)
    await untilPhase(fresh.ask, vm, 'RUNNING')

    const { tpm, uefi } = await firmwareFiles(fresh, vm)
    expect((await readFile(uefi)).indexOf(MARKER), vm).toBe(MARKER_OFFSET)
    expect(await tpmIdentity(tpm), vm).toBe(identity)
    await powerOff(fresh, vm)
  }
})
