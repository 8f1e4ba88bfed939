/** Builds a directory for `platform install --from`, with other builds of the upstream files. */
import { copyFile, mkdir, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import {
  fileNameOf,
  INTERMEDIATE_RELEASES,
  KUBERNETES,
  type KubernetesRelease,
  kubeadmPin,
  PINS,
  type Pin,
} from '../../cli/src/servers/index.ts'
import { runCommand } from '../kubernetes/node/command.ts'
import { type ImageSpec, saveImage } from '../kubernetes/node/images.ts'
import { BUSYBOX, programImage, sidecarImages } from '../kubernetes/node/stand-ins.ts'
import { POSTGRES } from '../kubernetes/operators/apps/cloudnative-pg.ts'
import { PLATFORM_FLUX_PARTS, platformFluxImages } from '../kubernetes/operators/flux.ts'
import { suppliedPart } from '../kubernetes/operators/supplied-parts.ts'
import { kubernetesProgram } from '../kubernetes/programs.ts'

type Release = Omit<KubernetesRelease, 'kubeadmSha256'>

const CONTAINERD = ['containerd', 'containerd-shim-runc-v2', 'ctr']
const ETCD = ['etcd', 'etcdctl', 'etcdutl']
const RELEASES = [...INTERMEDIATE_RELEASES, KUBERNETES]

/** What Keelson 0.5.0 installs, which conda-forge has. */
const RELEASE_OF_0_5: Release = {
  version: 'v1.34.3',
  corednsImage: 'registry.k8s.io/coredns/coredns:v1.12.1',
  pauseImage: 'registry.k8s.io/pause:3.10.1',
}

/** The programs that KEELSON_PARTS must have for Kubernetes without the bundle. */
export const KUBERNETES_PARTS: readonly string[] = [
  ...RELEASES.map(({ version }) => `kubernetes-${version}`),
  ...CONTAINERD,
  ...ETCD,
  'kube-router',
]

/** The same with the bundle. */
export const PLATFORM_PARTS: readonly string[] = [
  ...KUBERNETES_PARTS,
  ...PLATFORM_FLUX_PARTS,
  'flux-manifests',
  'cnpg-manager',
  'metallb-controller',
  'metallb-speaker',
]

const NETWORK_TOOLS = {
  debian: ['ipset', 'iptables'],
  script:
    'for tool in ip{,6}tables{,-save,-restore}; do ln -s xtables-nft-multi usr/sbin/$tool; done',
}

/** The path of a program of Kubernetes. */
export async function programOf(release: Release, name: string): Promise<string> {
  if (release === RELEASE_OF_0_5) return kubernetesProgram(name)
  return suppliedPart(`kubernetes-${release.version}/${name}`)
}

/** Puts the real kubeadm of each release into a server's file system, for `kubeadmStandIn`. */
export async function addKubeadms(root: string): Promise<void> {
  for (const release of RELEASES) {
    await copyFile(
      await programOf(release, 'kubeadm'),
      join(root, `srv/kubeadm-${release.version}`),
    )
  }
}

/** Runs kubeadm without its refusal of cgroup v1. */
function kubeadmStandIn({ version }: Release): string {
  return `#!/bin/sh
case "$*" in *'phase preflight'* | upgrade*) set -- "$@" --ignore-preflight-errors SystemVerification ;; esac
exec /srv/kubeadm-${version} "$@"
`
}

/** The files of this checkout, for an installation or an upgrade. */
export async function buildDownloads(
  directory: string,
  otherImages: readonly ImageSpec[] = [],
): Promise<void> {
  for (const release of RELEASES) {
    const file = join(directory, fileNameOf(kubeadmPin(release)))
    await mkdir(dirname(file), { recursive: true })
    await writeFile(file, kubeadmStandIn(release))
  }

  await packPrograms(directory, KUBERNETES, [...PINS, ...INTERMEDIATE_RELEASES.map(kubeadmPin)])
  await saveImages(directory, RELEASES, otherImages)
}

/** The files that the CLI of Keelson 0.5.0 in `checkout` asks for. */
export async function buildEarlierDownloads(directory: string, checkout: string): Promise<void> {
  const earlier = await import(join(checkout, 'cli/src/servers/platform/pins.ts'))
  await mkdir(directory, { recursive: true })
  await copyFile(await programOf(RELEASE_OF_0_5, 'kubeadm'), join(directory, 'kubeadm'))

  await packPrograms(directory, RELEASE_OF_0_5, earlier.PINS)
  await saveImages(directory, [RELEASE_OF_0_5], [])
}

/** The images of the bundle `platform`. */
export function bundleImages(): ImageSpec[] {
  return [
    ...platformFluxImages(),
    ...['controller', 'speaker'].map((name) =>
      programImage(`quay.io/metallb/${name}:v0.16.1`, suppliedPart(`metallb-${name}`)),
    ),
    {
      name: 'ghcr.io/cloudnative-pg/cloudnative-pg:1.30.0',
      files: { '/operator/manager_amd64': suppliedPart('cnpg-manager') },
      script: 'ln -s operator/manager_amd64 manager',
    },
  ]
}

/** Adds all programs but kubeadm, and the file SHA256SUMS for --checksums. */
async function packPrograms(
  directory: string,
  release: Release,
  pins: readonly Pin[],
): Promise<void> {
  const names = pins.map(fileNameOf)
  const named = (prefix: string): string => names.find((name) => name.startsWith(prefix))!
  const programs = await Promise.all(['kubectl', 'kubelet'].map((one) => programOf(release, one)))

  // The time makes the archives of two directories differ, so that an upgrade installs them.
  const script = `ln -s ${programs.join(' ')} .
    ln -s /usr/sbin/runc ${named('runc')}
    pack() { tar -I 'gzip -1' --mtime now -chf "$@"; }
    pack ${named('cni')} -C /usr/lib/cni bridge host-local loopback
    pack ${named('containerd')} -C ${suppliedPart('.')} --transform 's,^,bin/,' ${CONTAINERD.join(' ')}
    pack ${named('etcd')} -C ${suppliedPart('.')} --transform 's,^,release/,' ${ETCD.join(' ')}
    pack ${named('helm')} -C ${dirname(await kubernetesProgram('helm'))} --transform 's,^,linux-amd64/,' helm
    sha256sum ${names.join(' ')} >SHA256SUMS`

  await runCommand('bash', ['-ec', script], { cwd: directory })
}

async function saveImages(
  directory: string,
  releases: readonly Release[],
  others: readonly ImageSpec[],
): Promise<void> {
  const images: ImageSpec[] = [
    ...(await Promise.all(releases.map(kubernetesImages))).flat(),
    {
      ...programImage('docker.io/cloudnativelabs/kube-router:v2.11.1', suppliedPart('kube-router')),
      ...NETWORK_TOOLS,
    },
    ...(await sidecarImages()).filter(({ name }) => !name.includes('snapshotter')),
    BUSYBOX,
    POSTGRES,
    ...others,
  ]

  await mkdir(join(directory, 'images'))

  for (const image of images) {
    await saveImage(join(directory, `images/${basename(image.name).replace(':', '-')}.tar`), image)
  }
}

async function kubernetesImages(release: Release): Promise<ImageSpec[]> {
  const imageOf = async (program: string): Promise<ImageSpec> => ({
    name: `registry.k8s.io/${program}:${release.version}`,
    debian: ['libc6'],
    files: { [`/usr/local/bin/${program}`]: await programOf(release, program) },
  })

  return [
    ...(await Promise.all(
      ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'].map(imageOf),
    )),
    { ...(await imageOf('kube-proxy')), ...NETWORK_TOOLS },
    {
      name: release.pauseImage,
      // Before an upgrade, kubeadm runs it with -v and waits for its exit.
      entrypoint: ['sh', '-c', '[ "$0" = -v ] || exec sleep infinity'],
    },
    {
      name: release.corednsImage,
      conda: ['coredns'],
      // This older version lacks a cache option in kubeadm's Corefile.
      entrypoint: [
        'sh',
        '-c',
        'grep -v disable $1 >/dev/shm/Corefile; exec coredns -conf /dev/shm/Corefile',
      ],
    },
  ]
}
