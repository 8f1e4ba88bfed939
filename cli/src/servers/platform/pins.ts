/** The upstream programs that `platform install` puts on servers, for x86-64. */

/** One pinned file. */
export interface Pin {
  readonly url: string
  readonly sha256: string
  /** Shell that installs `$file`, run in the programs' directory. */
  readonly install: string
}

/** The version of kubeadm, the kubelet and the control plane's images. */
export const KUBERNETES_VERSION = 'v1.34.3'
/** The sandbox image that this kubeadm expects. */
export const PAUSE_IMAGE = 'registry.k8s.io/pause:3.10.1'

const KUBERNETES = `https://dl.k8s.io/release/${KUBERNETES_VERSION}/bin/linux/amd64`

/** The checksums are from Kubespray's `checksums.yml` at commit 46dbdd39. */
export const PINS: readonly Pin[] = [
  {
    url: `${KUBERNETES}/kubeadm`,
    sha256: 'f9ce265434d306e59d800b26f3049b8430ba71f815947f4bacdcdc33359417fb',
    install: 'install $file bin/kubeadm',
  },
  {
    url: `${KUBERNETES}/kubelet`,
    sha256: '0e759f40bbc717c05227ae3994b77786f58f59ffa0137a34958c6b26fa5bcbbd',
    install: 'install $file bin/kubelet',
  },
  {
    url: `${KUBERNETES}/kubectl`,
    sha256: 'ab60ca5f0fd60c1eb81b52909e67060e3ba0bd27e55a8ac147cbc2172ff14212',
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
    url: 'https://get.helm.sh/helm-v3.18.4-linux-amd64.tar.gz',
    sha256: 'f8180838c23d7c7d797b208861fecb591d9ce1690d8704ed1e4cb8e2add966c1',
    install: 'tar -xozf $file -C bin --strip-components 1 linux-amd64/helm',
  },
]
