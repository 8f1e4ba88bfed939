/** Stand-ins for the images of KubeVirt and CDI: the supplied programs on Debian's libvirt. */
import { addImage, extendImage, type ImageSpec, type WorkerNode } from '../../node/index.ts'
import { suppliedPart } from '../supplied-parts.ts'

const REGISTRY = 'quay.io/kubevirt'
const KUBEVIRT_VERSION = 'v1.8.4'
const CDI_VERSION = 'v1.64.0'
const CDI_PROGRAMS = [
  'apiserver',
  'controller',
  'importer',
  'operator',
  'uploadproxy',
  'uploadserver',
]

/** Debian has only the monolithic libvirt daemon. */
const VIRTQEMUD = `#!/bin/sh
mkdir -p /run/libvirt
ln -sf libvirt-sock /run/libvirt/virtqemud-sock
exec /usr/sbin/libvirtd "$@"`

const BASE: ImageSpec = {
  name: 'registry.example/libvirt:1',
  suite: 'trixie',
  debian: [
    'bash',
    'coreutils',
    'grep',
    'libvirt-clients',
    'libvirt-daemon',
    'libvirt-daemon-driver-qemu',
    'mount',
    'nbdkit',
    'nftables',
    'qemu-system-x86',
    'qemu-utils',
    'util-linux',
    'xorriso',
  ],
  script: `
    rmdir var/run
    ln -s ../run var/run
    for user in qemu libvirt-qemu; do
      echo $user:x:107:107::/nonexistent:/bin/sh >>etc/passwd
      echo $user:x:107: >>etc/group
    done
    echo root:x:0: >>etc/group
    echo 'auth_unix_rw = "none"' >etc/libvirt/libvirtd.conf
    echo '${VIRTQEMUD}' >usr/sbin/virtqemud
    chmod +x usr/sbin/virtqemud`,
}

async function hasImage(node: WorkerNode, name: string): Promise<boolean> {
  return (await node.exec('ctr', 'images', 'list', '--quiet', `name==${name}`)) !== ''
}

/** The image of a program, such as "launcher". */
export function kubeVirtImage(program: string): string {
  return `${REGISTRY}/virt-${program}:${KUBEVIRT_VERSION}`
}

/** Imports the images of KubeVirt. */
export async function addKubeVirtImages(node: WorkerNode): Promise<void> {
  if (await hasImage(node, kubeVirtImage('launcher'))) return

  await addImage(node, BASE)
  await extendImage(
    node,
    kubeVirtImage('operator'),
    BASE.name,
    { '/': suppliedPart('kubevirt') },
    { User: '1001' },
  )

  const unprivileged = ['api', 'controller', 'exportproxy'].map(kubeVirtImage)
  await node.exec('ctr', 'images', 'tag', '--force', kubeVirtImage('operator'), ...unprivileged)

  for (const program of ['handler', 'launcher']) {
    await extendImage(node, kubeVirtImage(program), kubeVirtImage('operator'), {}, { User: '0' })
  }
}

/** Imports the images of CDI, after those of KubeVirt. */
export async function addCdiImages(node: WorkerNode): Promise<void> {
  const nameOf = (program: string): string => `${REGISTRY}/cdi-${program}:${CDI_VERSION}`
  const common = `registry.example/cdi:${CDI_VERSION}`
  if (await hasImage(node, nameOf('uploadserver'))) return

  await extendImage(node, common, BASE.name, { '/': suppliedPart('cdi') }, { User: '1001' })

  for (const program of CDI_PROGRAMS) {
    await extendImage(
      node,
      nameOf(program),
      common,
      {},
      { Entrypoint: [`/usr/bin/cdi-${program}`] },
    )
  }
}
