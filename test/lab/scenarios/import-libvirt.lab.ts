/** Guests that were defined with plain virsh are imported over SSH, and boot. */
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import {
  createLibvirtNode,
  type LibvirtNode,
  makeGuestImage,
} from '../../../agent/src/vms/testing/index.ts'
import {
  enforcesSecureBoot,
  readTpmState,
  readUefiVariables,
} from '../../../cli/src/commands/vm/import/server/firmware-formats.ts'
import { type NamespaceNode, startNamespaceNode } from '../../machines/namespace-node.ts'
import { installTools } from '../../suites/packages.ts'

const MAC = '52:54:00:4b:45:01'
const VARIABLE = 'Owner -guid 7c1d1a52-0b6e-4f0c-9a53-6f2c9b7a4e10'
const VALUE = 'imported'
/** The UEFI shell sets a variable at the first boot, and writes it to the disk at later ones. */
const STARTUP = `if exist fs0:\\booted then
  dmpstore ${VARIABLE} >a fs0:\\booted
else
  setvar ${VARIABLE} -nv -bs =${Buffer.from(VALUE).toString('hex')}
  echo once >a fs0:\\booted
  reset -s
endif
`

/** The certificate of a TPM's endorsement key in hexadecimal, up to and including that key. */
const CERTIFICATE = /3082.{4}3082.{4}a003020102.{800}/

const started = new AsyncDisposableStack()
let node: NamespaceNode
let source: LibvirtNode
let from: string

const path = (name: string): string => join(node.directory, name)

function onSource(script: string, ...args: string[]): string {
  return source.run('sh', '-ec', `cd "$0"\n${script}`, node.directory, ...args)
}

function define(name: string, os: string, devices: string): void {
  source.define(`<domain type='qemu'><name>${name}</name><memory unit='MiB'>192</memory>
    <os>${os}</os><features><acpi/></features><devices>${devices}</devices></domain>`)
}

function tpmIdentity(pid: number, uuid: string): string {
  const state = `/proc/${pid}/root/var/lib/libvirt/swtpm/${uuid}/tpm2/tpm2-00.permall`
  return CERTIFICATE.exec(readFileSync(state, 'hex'))![0]
}

beforeAll(async () => {
  installTools(['test/lab/scenarios/import-libvirt', 'test/machines', 'agent/src/vms'])
  node = started.use(await startNamespaceNode())
  source = started.adopt(await createLibvirtNode(path('source'), node.pid), (one) => one.stop())
  const [, fingerprint] = onSource(`
    for key in host user; do ssh-keygen -q -t ed25519 -N '' -f $key; done
    mkdir /run/sshd
    /usr/sbin/sshd -f /dev/null -h $PWD/host -o ListenAddress=127.0.0.1 -o StrictModes=no \\
      -o AuthorizedKeysFile=$PWD/user.pub -o SetEnv=HOME=$PWD
    ssh-keygen -lf host.pub`).split(' ')

  from = `--from ssh://root@127.0.0.1 --identity-file ${path('user')} --host-key ${fingerprint}`
})
afterAll(() => started.disposeAsync())

it('imports a Linux guest, which answers from its MAC address', async () => {
  const disk = path("it's $(a) disk,1.qcow2")
  onSource('qemu-img create -f qcow2 -b "$1" -F raw "$2"', makeGuestImage(path('guest')), disk)
  onSource('ip link add br0 type bridge')
  define(
    'Büro Web',
    '<type>hvm</type>',
    `<disk><driver type='qcow2'/><source file="${disk}"/><target dev='vda'/></disk>
    <interface type='bridge'><source bridge='br0'/><mac address='${MAC}'/><model type='virtio'/></interface>`,
  )

  const uuid = source.virsh('list', '--all', '--uuid').trim()
  source.virsh('snapshot-create-as', uuid, 'installed')
  await node.ask('bridge create br-public --node n1 --port eth1 --datapath userspace')
  await node.ask('network create lan --physical public --bridge br-public --subnet 10.1.0.0/24')

  const command = `vm import web ${from} --source ${uuid} --network lan=10.1.0.11 --start`

  source.virsh('start', '--paused', uuid)
  await expect(node.ask(command)).rejects.toThrow(`virsh shutdown ${uuid}`)
  source.virsh('managedsave', uuid)
  await expect(node.ask(command)).rejects.toThrow('saved memory state')
  source.virsh('managedsave-remove', uuid)

  const sourceState = (): string =>
    source.virsh('dumpxml', uuid) + onSource('sha256sum "$1" guest/guest.img', disk)

  const before = sourceState()
  const { notKept } = await node.ask(command)
  expect(notKept.join()).toMatch(/snapshots: installed.*i440FX/)
  expect(sourceState()).toBe(before)
  await node.outside('ip', 'address', 'add', '10.1.0.200/24', 'dev', 'eth0')
  await expect
    .poll(() => node.outside('busybox', 'ping', '-c1', '10.1.0.11'))
    .toMatchObject({ code: 0 })
  expect((await node.outside('ip', 'neighbour', 'show', '10.1.0.11')).stdout).toContain(MAC)
  await node.ask('vm stop web')
})

it('an import keeps the TPM state and UEFI variables, also for a guest with the 2 MiB firmware', async () => {
  onSource(
    `mformat -C -i efi.img -t 4 -h 64 -s 32 ::; printf %s "$1" | mcopy -i efi.img - ::startup.nsh`,
    STARTUP.replaceAll('\n', '\r\n'),
  )
  define(
    'efi',
    `<type machine='q35'>hvm</type>
    <loader readonly='yes' type='pflash'>/usr/share/OVMF/OVMF_CODE.fd</loader>
    <nvram template='/usr/share/OVMF/OVMF_VARS.fd'/>`,
    `<disk><source file='${path('efi.img')}'/><target dev='vda'/></disk>
    <tpm model='tpm-crb'><backend type='emulator' version='2.0'/></tpm>`,
  )

  const unstarted = await node.ask(`vm import efi ${from} --dry-run`)
  expect(unstarted.notKept.join()).toMatch(/UEFI variables.*empty TPM/)
  source.virsh('start', 'efi')
  await expect.poll(() => source.virsh('domstate', 'efi')).toContain('shut off')
  expect(readFileSync(path('efi.img')).includes(VALUE)).toBe(false)

  const { virtualMachine } = await node.ask(`vm import efi ${from} --start`)
  const [{ devicePath }] = (await node.ask('volume show efi-vda')).volume.status.replicas
  await expect
    .poll(() => readFileSync(`/proc/${node.pid}/root${devicePath}`).includes(VALUE))
    .toBe(true)

  const original = tpmIdentity(source.pid, source.virsh('domuuid', 'efi').trim())
  expect(tpmIdentity(node.pid, virtualMachine.meta.uid)).toBe(original)
})

it("reads OVMF's templates, and TPM state in the format that Proxmox uses", () => {
  const template = (suffix: string): Buffer => readFileSync(`/usr/share/OVMF/OVMF_VARS${suffix}.fd`)
  expect(readUefiVariables(template(''))!.equals(template('_4M'))).toBe(true)

  const stores = ['', '.ms', '_4M', '_4M.ms'].map((suffix) => readUefiVariables(template(suffix))!)
  expect(stores.map(enforcesSecureBoot)).toEqual([false, true, false, true])

  onSource(`truncate -s 4M linear; mkdir tpm
    swtpm_setup --tpm2 --tpmstate file://$PWD/linear --pcr-banks sha1`)

  const input = readTpmState(readFileSync(path('linear')))!

  // Reconfiguring needs a state that swtpm can load.
  const load = 'cat >tpm/tpm2-00.permall; swtpm_setup --tpm2 --tpmstate tpm --reconfigure'
  const output = execFileSync('sh', ['-ec', load], { cwd: node.directory, input, encoding: 'utf8' })
  expect(output).toContain('Successfully authored TPM state')
})
