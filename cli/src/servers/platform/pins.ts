/**
 * The upstream programs that `platform install` puts on servers, for x86-64. The checksums are from
 * Kubespray's `checksums.yml` at commit bd87c7f3.
 */
import { basename } from 'node:path'

/** One pinned file. */
export interface Pin {
  readonly url: string
  readonly sha256: string
  /** Shell that installs `$file`, run in the programs' directory. */
  readonly install: string
}

/** A release of Kubernetes, with the images whose versions its kubeadm chooses. */
export interface KubernetesRelease {
  readonly version: string
  readonly kubeadmSha256: string
  readonly corednsImage: string
  readonly pauseImage: string
}

/** What new clusters get. CloudNativePG 1.30 supports no later minor version. */
export const KUBERNETES: KubernetesRelease = {
  version: 'v1.36.8',
  kubeadmSha256: '083e923e5ee688883c842aa71600fc7442aa1a11ded618d4d0b1beb9eb245456',
  corednsImage: 'registry.k8s.io/coredns/coredns:v1.14.2',
  pauseImage: 'registry.k8s.io/pause:3.10.2',
}

/** The minor versions that an older control plane passes through, oldest first. */
export const INTERMEDIATE_RELEASES: readonly KubernetesRelease[] = [
  {
    version: 'v1.35.12',
    kubeadmSha256: '48d419b85369608161a12a5fdc1a2fc5715613541d9accbd85ebd085d08e6de6',
    corednsImage: 'registry.k8s.io/coredns/coredns:v1.13.1',
    pauseImage: 'registry.k8s.io/pause:3.10.1',
  },
]

/** All images that kubeadm needs with an external etcd. */
export function kubeadmImages({ corednsImage, pauseImage, version }: KubernetesRelease): string[] {
  return [
    ...['apiserver', 'controller-manager', 'scheduler', 'proxy'].map(
      (name) => `registry.k8s.io/kube-${name}:${version}`,
    ),
    corednsImage,
    pauseImage,
  ]
}

/** The only program that an intermediate release needs. */
export function kubeadmPin({ kubeadmSha256, version }: KubernetesRelease): Pin {
  return kubernetesPin(version, 'kubeadm', kubeadmSha256)
}

/** The path of a file in the directory of --from, and in the file of --checksums. */
export function fileNameOf({ url }: Pin): string {
  const release = INTERMEDIATE_RELEASES.find((one) => kubeadmPin(one).url === url)
  return release ? `${release.version}/kubeadm` : basename(url)
}

function kubernetesPin(version: string, program: string, sha256: string): Pin {
  return {
    url: `https://dl.k8s.io/release/${version}/bin/linux/amd64/${program}`,
    sha256,
    install: `install $file bin/${program}`,
  }
}

/** What every node gets. */
export const PINS: readonly Pin[] = [
  kubeadmPin(KUBERNETES),
  kubernetesPin(
    KUBERNETES.version,
    'kubelet',
    'de833aea4f44b8d855aa240e7d7e66dca7c67a420ea600b213756b35c59935c1',
  ),
  kubernetesPin(
    KUBERNETES.version,
    'kubectl',
    'ce77dd448bc306a1dee7b5913fa805b2dd1d6039340b8032b17be1b1c0c79f4d',
  ),
  {
    url: 'https://github.com/containerd/containerd/releases/download/v2.3.9/containerd-static-2.3.9-linux-amd64.tar.gz',
    sha256: 'f4bf30757586f83e8b8e5adb2cf1a2d4b0056108b3fa88308a324a52da1469b6',
    install: 'tar -xozf $file',
  },
  {
    url: 'https://github.com/opencontainers/runc/releases/download/v1.4.3/runc.amd64',
    sha256: 'f6ae8efc0fa40079e1475e97cbe9d1bd3f106a28d6af78a11d9f1bd565515e60',
    install: 'install $file bin/runc',
  },
  {
    url: 'https://github.com/containernetworking/plugins/releases/download/v1.9.1/cni-plugins-linux-amd64-v1.9.1.tgz',
    sha256: 'b98f74a0f8522f0a83867178729c1aa70f2158f90c45a2ca8fa791db1c76b303',
    install: 'tar -xozf $file -C cni',
  },
  {
    url: 'https://github.com/etcd-io/etcd/releases/download/v3.6.18/etcd-v3.6.18-linux-amd64.tar.gz',
    sha256: '3482439e0971c6f538b477356fc86825c3a792d2a8d5e67b15550b552e35f3cb',
    install: 'tar -xozf $file -C bin --strip-components 1 --wildcards "*/etcd*"',
  },
  {
    url: 'https://get.helm.sh/helm-v3.22.2-linux-amd64.tar.gz',
    sha256: 'ceb5ab7ba9f8e973a79c23fe68b5932dbf4f943cb2de0679aaf54e68794a9ffd',
    install: 'tar -xozf $file -C bin --strip-components 1 linux-amd64/helm',
  },
]
