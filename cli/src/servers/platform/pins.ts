/** The upstream programs that `platform install` puts on servers, for x86-64. */

/** One pinned file. */
export interface Pin {
  readonly url: string
  readonly sha256: string
  /** Shell that installs `$file`, run in the programs' directory. */
  readonly install: string
}

/** The version of kubeadm, the kubelet and the control plane's images. */
export const KUBERNETES_VERSION = 'v1.34.11'
/** The sandbox image that this kubeadm expects. */
export const PAUSE_IMAGE = 'registry.k8s.io/pause:3.10.1'
/** The cluster DNS that it installs. */
export const COREDNS_IMAGE = 'registry.k8s.io/coredns/coredns:v1.12.1'

/** All images that kubeadm needs with an external etcd. */
export const KUBEADM_IMAGES: readonly string[] = [
  ...['apiserver', 'controller-manager', 'scheduler', 'proxy'].map(
    (name) => `registry.k8s.io/kube-${name}:${KUBERNETES_VERSION}`,
  ),
  COREDNS_IMAGE,
  PAUSE_IMAGE,
]

const KUBERNETES = `https://dl.k8s.io/release/${KUBERNETES_VERSION}/bin/linux/amd64`

/** Checksums from Kubespray's `checksums.yml` at commit 46dbdd39, and Helm's release notes. */
export const PINS: readonly Pin[] = [
  {
    url: `${KUBERNETES}/kubeadm`,
    sha256: 'bd3cbe40aff6c7b3b939243ebd80dbd7da207c0e594cfdd434295bf553ea7351',
    install: 'install $file bin/kubeadm',
  },
  {
    url: `${KUBERNETES}/kubelet`,
    sha256: '4777a226b2ba3c1d656254bcf3f7ad471bf210042f361094216e51ab4fa9b4b6',
    install: 'install $file bin/kubelet',
  },
  {
    url: `${KUBERNETES}/kubectl`,
    sha256: '8efbb9435132a190920eb65a47a8c1ecf755ad85ab57a600c9bedbab460bb7a8',
    install: 'install $file bin/kubectl',
  },
  {
    url: 'https://github.com/containerd/containerd/releases/download/v2.3.4/containerd-static-2.3.4-linux-amd64.tar.gz',
    sha256: '1d0eccd52471ab75e8d4645b538f73dc635f905cd2be776366eb1036a0089595',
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
    url: 'https://github.com/etcd-io/etcd/releases/download/v3.6.14/etcd-v3.6.14-linux-amd64.tar.gz',
    sha256: 'ffe840ff9295808e88cce2794a18a5ac87f12a5203c8314d0bf6aa119b41bac5',
    install: 'tar -xozf $file -C bin --strip-components 1 --wildcards "*/etcd*"',
  },
  {
    url: 'https://get.helm.sh/helm-v3.18.6-linux-amd64.tar.gz',
    sha256: '3f43c0aa57243852dd542493a0f54f1396c0bc8ec7296bbb2c01e802010819ce',
    install: 'tar -xozf $file -C bin --strip-components 1 linux-amd64/helm',
  },
]
