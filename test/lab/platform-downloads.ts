/** Builds a directory for `platform install --from`, with other builds of the upstream files. */
import { mkdir } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import {
  COREDNS_IMAGE,
  KUBERNETES_VERSION,
  PAUSE_IMAGE,
  PINS,
} from '../../cli/src/servers/index.ts'
import { runCommand } from '../kubernetes/node/command.ts'
import { type ImageSpec, saveImage } from '../kubernetes/node/images.ts'
import { BUSYBOX, programImage, sidecarImages } from '../kubernetes/node/stand-ins.ts'
import { POSTGRES } from '../kubernetes/operators/apps/cloudnative-pg.ts'
import { PLATFORM_FLUX_PARTS, platformFluxImages } from '../kubernetes/operators/flux.ts'
import { suppliedPart } from '../kubernetes/operators/supplied-parts.ts'
import { kubernetesProgram } from '../kubernetes/programs.ts'

const CONTAINERD = ['containerd', 'containerd-shim-runc-v2', 'ctr']
const ETCD = ['etcd', 'etcdctl', 'etcdutl']

/** The programs that KEELSON_PARTS must have. */
export const PLATFORM_PARTS: readonly string[] = [
  ...CONTAINERD,
  ...ETCD,
  ...PLATFORM_FLUX_PARTS,
  'flux-manifests',
  'kube-router',
  'cnpg-manager',
  'metallb-controller',
  'metallb-speaker',
]

const NETWORK_TOOLS = {
  debian: ['ipset', 'iptables'],
  script:
    'for tool in ip{,6}tables{,-save,-restore}; do ln -s xtables-nft-multi usr/sbin/$tool; done',
}

const PAUSE: ImageSpec = {
  name: PAUSE_IMAGE,
  // Before an upgrade, kubeadm runs it with -v and waits for its exit.
  entrypoint: ['sh', '-c', '[ "$0" = -v ] || exec sleep infinity'],
}

const COREDNS: ImageSpec = {
  name: COREDNS_IMAGE,
  conda: ['coredns'],
  // This older version lacks a cache option in kubeadm's Corefile.
  entrypoint: [
    'sh',
    '-c',
    'grep -v disable $1 >/dev/shm/Corefile; exec coredns -conf /dev/shm/Corefile',
  ],
}

async function kubernetesImage(program: string): Promise<ImageSpec> {
  return {
    name: `registry.k8s.io/${program}:${KUBERNETES_VERSION}`,
    debian: ['libc6'],
    files: { [`/usr/local/bin/${program}`]: await kubernetesProgram(program) },
  }
}

function pinnedName(prefix: string): string {
  return PINS.map(({ url }) => basename(url)).find((name) => name.startsWith(prefix))!
}

/** Also writes the file SHA256SUMS, for --checksums. */
export async function buildDownloads(directory: string): Promise<void> {
  await mkdir(join(directory, 'images'), { recursive: true })
  const programs = await Promise.all(['kubeadm', 'kubectl', 'kubelet'].map(kubernetesProgram))
  const script = `ln -s ${programs.join(' ')} .
    ln -s /usr/sbin/runc ${pinnedName('runc')}
    pack() { tar -I 'gzip -1' -chf "$@"; }
    pack ${pinnedName('cni')} -C /usr/lib/cni bridge host-local loopback
    pack ${pinnedName('containerd')} -C ${suppliedPart('.')} --transform 's,^,bin/,' ${CONTAINERD.join(' ')}
    pack ${pinnedName('etcd')} -C ${suppliedPart('.')} --transform 's,^,release/,' ${ETCD.join(' ')}
    pack ${pinnedName('helm')} -C ${dirname(await kubernetesProgram('helm'))} --transform 's,^,linux-amd64/,' helm
    sha256sum ${PINS.map(({ url }) => basename(url)).join(' ')} >SHA256SUMS`

  await runCommand('bash', ['-ec', script], { cwd: directory })

  const images: ImageSpec[] = [
    ...(await Promise.all(
      ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'].map(kubernetesImage),
    )),
    { ...(await kubernetesImage('kube-proxy')), ...NETWORK_TOOLS },
    {
      ...programImage('docker.io/cloudnativelabs/kube-router:v2.11.1', suppliedPart('kube-router')),
      ...NETWORK_TOOLS,
    },
    ...(await sidecarImages()).filter(({ name }) => !name.includes('snapshotter')),
    PAUSE,
    COREDNS,
    BUSYBOX,
    ...platformFluxImages(),
    ...['controller', 'speaker'].map((name) =>
      programImage(`quay.io/metallb/${name}:v0.16.1`, suppliedPart(`metallb-${name}`)),
    ),
    {
      name: 'ghcr.io/cloudnative-pg/cloudnative-pg:1.30.0',
      files: { '/operator/manager_amd64': suppliedPart('cnpg-manager') },
      script: 'ln -s operator/manager_amd64 manager',
    },
    POSTGRES,
  ]

  for (const image of images) {
    await saveImage(join(directory, 'images', `${basename(image.name).split(':')[0]}.tar`), image)
  }
}
