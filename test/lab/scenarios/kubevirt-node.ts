/**
 * Joins a lab node to the Kubernetes test node, whose API server and KubeVirt controllers would be
 * too slow under emulation. The lab node runs virt-handler and the VMs' pods.
 */
import { readFile, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { saveImage } from '../../kubernetes/node/images.ts'
import { runCommand, type TestNode } from '../../kubernetes/node/index.ts'
import { kubeVirtImage } from '../../kubernetes/operators/kubevirt/images.ts'
import { type Lab, type LabHost, OUTSIDE } from '../index.ts'
import { startKubelet } from '../kubelet.ts'

/** The address of the Service `kubernetes`. */
const API_ADDRESS = '10.96.0.1'
const SNAPSHOTS = '/opt/lab/state/containerd/io.containerd.snapshotter.v1.overlayfs/snapshots'

const QEMU = '/usr/bin/qemu-system-x86_64'
/** With a real-time clock, a twice-emulated guest spends all of its time on timer interrupts. */
const QEMU_WRAPPER = `#!/bin/sh
case "$*" in *guest=*) set -- "$@" -icount shift=4 ;; esac
exec ${QEMU}.real "$@"`

const POD_NETWORK = {
  cniVersion: '0.4.0',
  name: 'pods',
  type: 'bridge',
  isDefaultGateway: true,
  ipam: { type: 'host-local', subnet: '10.244.5.0/24' },
}

/** Must run before the agent, which puts its socket in the kubelet's directory. */
export async function prepareForKubeVirt(lab: Lab, host: LabHost, node: TestNode): Promise<void> {
  await host.write('/etc/cni/net.d/10-pods.conf', JSON.stringify(POD_NETWORK))

  // KubeVirt's pods request ephemeral storage, which the kubelet cannot measure on an overlay.
  await host.ok(`set -e
    modprobe -a bridge dummy loop tun veth
    mkdir -p /opt/cni /opt/lab/state/kubelet /var/lib/kubelet
    ln -s /usr/lib/cni /opt/cni/bin
    mount --bind /opt/lab/state/kubelet /var/lib/kubelet
    sed -i /localStorageCapacityIsolation/d /etc/kubernetes/kubelet.yaml
    echo 'clusterDNS: [10.244.5.1]' >>/etc/kubernetes/kubelet.yaml
    ip address add ${API_ADDRESS}/32 dev lo
    setsid socat TCP-LISTEN:443,bind=${API_ADDRESS},fork \\
      TCP:${OUTSIDE}:${new URL(node.server).port} </dev/null &>/dev/null &`)

  await copyImages(lab, host, node)
}

/** Unpacking takes an emulated node minutes, so a disk is mounted over a tiny image's layer. */
async function copyImages(lab: Lab, host: LabHost, node: TestNode): Promise<void> {
  const launcher = kubeVirtImage('launcher')
  const pack = `ctr images mount --rw ${launcher} /tmp/launcher
    mv /tmp/launcher${QEMU} /tmp/launcher${QEMU}.real
    echo '${QEMU_WRAPPER}' >/tmp/launcher${QEMU}
    chmod +x /tmp/launcher${QEMU}
    mksquashfs /tmp/launcher /tmp/launcher.squashfs -noI -noD -noF -noX -noappend -quiet
    ctr images unmount --rm /tmp/launcher`

  await node.exec('sh', '-ec', `mkdir -p /tmp/launcher; ${pack}`)

  const disk = join(lab.directory, host.name, 'disks/launcher')
  await runCommand('mv', [join(node.root, 'tmp/launcher.squashfs'), disk])
  await host.plugDisk({ name: 'launcher', sizeBytes: (await stat(disk)).size })

  const archive = join(lab.directory, 'empty.tar')
  await saveImage(archive, { name: launcher, user: 0, script: 'rm -r bin' })

  const script = `set -e
    export CONTAINERD_NAMESPACE=k8s.io
    ctr images import -
    ctr images tag ${launcher} ${kubeVirtImage('handler')}
    mount -o ro ${host.disk('launcher')} ${SNAPSHOTS}/2/fs`

  await host.ok(script, { input: await readFile(archive) })
}

/** Starts the kubelet, with the address that the API server's certificate names. */
export async function joinTestNode(host: LabHost, node: TestNode): Promise<void> {
  const kubeconfig = join(node.directory, `${host.name}.kubeconfig`)
  const text = await readFile(node.kubeconfig, 'utf8')
  await writeFile(kubeconfig, text.replace(node.server, `https://${API_ADDRESS}`))

  await startKubelet(host, { kubeconfig })
}
