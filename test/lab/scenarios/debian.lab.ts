/** VMs under Debian's default libvirt settings: QEMU is unprivileged and confined by AppArmor. */
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { askerOf, untilPhase } from '../../machines/life.ts'
import type { LabCluster } from '../cluster.ts'
import { type LabHost, startLab } from '../index.ts'
import { createCounterVolume, startVmCluster, untilCounting, VM_NODES } from './counter.ts'

/** What systemd would do at boot. */
const START_SWITCH =
  'modprobe tun && /usr/share/openvswitch/scripts/ovs-ctl --system-id=random start'

const started = new AsyncDisposableStack()
let cluster: LabCluster
let n1: LabHost
const ask = askerOf((...args) => cluster.run(...args, '--timeout', '5m'))

beforeAll(async () => {
  const lab = started.use(await startLab({ ...VM_NODES, name: 'debian', hosts: 1 }))
  n1 = lab.host('n1')
  await n1.ok(START_SWITCH)
  cluster = started.use(await startVmCluster(lab))
  await createCounterVolume(cluster)
})
afterAll(() => started.disposeAsync())

async function expectConfined(name: string): Promise<void> {
  await n1.waitFor(`virsh -q list --title --state-running | grep -w ${name}`)
  await untilPhase(ask, name, 'RUNNING')
  const qemu = await n1.ok('ps -o user:20=,label:80= -p "$(pgrep qemu-system)"')
  expect(qemu).toMatch(/^libvirt-qemu +libvirt-[\da-f-]{36} \(enforce\)$/)
}

it('starts a VM with a tenant network and a cloud-init seed', async () => {
  const userData = join(cluster.lab.directory, 'user-data')
  await writeFile(userData, '#cloud-config\nhostname: web\n')
  await ask('network create lan --subnet 10.1.0.0/24')

  const devices = `--volume root --network lan --user-data ${userData}`
  await ask(`vm create web --cpu 1 --memory 16MiB ${devices}`)
  await expectConfined('web')
  await untilCounting(n1)
})

it('starts a VM as the user libvirt-qemu after a reboot of the node', async () => {
  await n1.reboot()
  await n1.ok(`test ! -e /run/keelson && ${START_SWITCH}`)
  await cluster.startAgent('n1')
  await expectConfined('web')
  expect((await untilCounting(n1)).bootCount).toBeGreaterThan(0)
  expect(await n1.ok('ovs-vsctl list-ports br-keelson')).toMatch(/^vm[\da-f]{12}$/m)
  expect(await n1.ok('stat -c %a /run/keelson/{machines,networks}')).toBe('700\n700')
})

it('hot-plugs a disk and takes a screenshot', async () => {
  await ask('volume create extra --size 16MiB --replicas 1')
  await ask('vm update web --volume extra')
  await n1.waitFor('virsh domblklist "$(virsh -q list --name)" | grep volumes/extra')

  const file = join(cluster.lab.directory, 'screen.png')

  // An emulated node can exceed the agent's time limit for a screenshot.
  await vi.waitFor(() => ask(`vm screenshot web --output-file ${file}`), {
    timeout: 180_000,
    interval: 20_000,
  })
  expect((await readFile(file)).toString('latin1', 1, 4)).toBe('PNG')
})

it('starts a VM with UEFI and a TPM, also from its saved firmware state', async () => {
  // These guests ignore the power button.
  const stop = async (name: string): Promise<void> => {
    await ask(`vm update ${name} --run-policy halted`)
    await n1.waitFor('pkill qemu-system; [ -z "$(virsh -q list --all --name)" ]')
  }

  await stop('web')
  await ask(
    'vm create sealed --cpu 1 --memory 128MiB --firmware uefi --tpm --disk 16MiB,replicas=1',
  )
  await expectConfined('sealed')
  await stop('sealed')
  await ask('vm start sealed')
  await expectConfined('sealed')
})
