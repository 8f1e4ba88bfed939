/** Gives a server the programs, settings and services that kubeadm expects. */
import { createReadStream } from 'node:fs'
import type { Session } from '../../verb/index.ts'
import { ensurePackages, readSystemdFile, runOn, writeFiles } from '../host/index.ts'
import { forwardPodTraffic } from '../setup/index.ts'
import type { Downloads, Installable } from './downloads.ts'
import { renderFirewallGuard } from './firewall.ts'
import {
  CONFIG,
  CONTROL_PORTS,
  CONTROL_UNITS,
  CTR,
  JOINED_MARK,
  POD_INTERFACES,
  PROGRAMS,
  REGISTRY_HOSTS,
  UNITS,
  WORKER_PORTS,
  WORKER_UNITS,
} from './layout.ts'
import { KUBERNETES } from './pins.ts'
import { isControlNode } from './plan.ts'
import { KUBELET_SETTINGS, sharingSettings } from './shared-resources.ts'
import type { PlatformPlan, PlatformServer } from './survey.ts'

const PACKAGES = ['curl', 'haproxy', 'ipset', 'iptables', 'nftables']

const CONTAINERD = `# Written by keelson. Put your own settings in the imported directory.
version = 3
imports = ["/etc/containerd/conf.d/*.toml"]

[plugins."io.containerd.cri.v1.images"]
pinned_images.sandbox = "${KUBERNETES.pauseImage}"
registry.config_path = "${REGISTRY_HOSTS}"

[plugins."io.containerd.cri.v1.runtime"]
device_ownership_from_security_context = true
cni.bin_dirs = ["${PROGRAMS}/cni"]

[plugins."io.containerd.cri.v1.runtime".containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"
options.SystemdCgroup = true
`

const POD_NETWORK = {
  cniVersion: '0.4.0',
  name: 'pods',
  plugins: [
    {
      type: 'bridge',
      bridge: POD_INTERFACES['kube-router'],
      isDefaultGateway: true,
      hairpinMode: true,
      ipam: { type: 'host-local', dataDir: '/run/cni-addresses' },
    },
  ],
}

/** Interrupts no pod. `firewall` is the text of the nftables rules. */
export async function prepareServer(
  { progress }: Session,
  server: PlatformServer,
  plan: PlatformPlan,
  downloads: Downloads,
  firewall: string,
): Promise<void> {
  progress.note('installing packages and programs')
  await ensurePackages(server.host, PACKAGES, progress.show)

  // A node keeps the programs with which it joined.
  if (!server.survey.hasJoined) await deliver(server, downloads.programs)

  progress.note('starting containerd')
  await writeSettings(server, plan, firewall)
  await runOn(
    server,
    `[ -d /proc/sys/net/bridge ] || modprobe br_netfilter
    nft -f ${CONFIG}/firewall.nft
    sysctl -q -p /etc/sysctl.d/keelson-kubernetes.conf
    systemctl enable -q ${WORKER_UNITS.join(' ')}
    cd ${CONFIG}
    cmp -s haproxy.cfg haproxy.loaded || systemctl try-restart keelson-kubernetes-proxy
    cp haproxy.cfg haproxy.loaded
    cmp -s ${KUBELET_SETTINGS} kubelet.loaded || systemctl try-restart kubelet
    cp ${KUBELET_SETTINGS} kubelet.loaded
    systemctl start keelson-kubernetes-firewall keelson-kubernetes-proxy containerd
    [ ! -e ${JOINED_MARK} ] || systemctl start kubelet`,
  )
  await forwardPodTraffic(server.host, POD_INTERFACES[plan.podNetwork])

  if (downloads.images.length > 0) progress.note('importing images')

  await importImages(server, downloads)
}

/** Gives containerd the archives that it has not imported yet. */
export async function importImages(server: PlatformServer, downloads: Downloads): Promise<void> {
  // Pinned, because the kubelet would delete unused images that it cannot pull again.
  const install = `${CTR} images import --label io.cri-containerd.pinned=pinned $file`
  await deliver(
    server,
    downloads.images.map((image) => ({ ...image, install })),
  )
}

/** Uploads, verifies and installs the files that the server has not installed yet. */
export async function deliver(
  server: PlatformServer,
  files: readonly Installable[],
): Promise<void> {
  const installed = await runOn(
    server,
    `mkdir -p ${PROGRAMS}; cd ${PROGRAMS}; mkdir -p bin cni installed; ls installed`,
  )

  for (const { digest, file, install } of files) {
    if (installed.includes(digest)) continue

    // A backup contains secrets.
    await server.host.run(`umask 077 && cd ${PROGRAMS} && rm -f incoming && cat >incoming`, {
      input: createReadStream(file),
    })
    await runOn(
      server,
      `cd ${PROGRAMS}
      file=incoming
      echo "${digest}  $file" | sha256sum --check --quiet >&2
      ${install} >/dev/null
      rm $file
      sync -f .
      touch installed/${digest}`,
    )
  }
}

async function writeSettings(
  server: PlatformServer,
  plan: PlatformPlan,
  firewall: string,
): Promise<void> {
  const files: Record<string, string> = {
    ...sharingSettings(server.survey.cpus),
    [`${CONFIG}/containerd.toml`]: CONTAINERD,
    [`${CONFIG}/firewall.nft`]: firewall,
    [`${CONFIG}/guard.nft`]: renderFirewallGuard(plan),
    [`${CONFIG}/haproxy.cfg`]: renderApiProxy(plan),
    '/etc/modules-load.d/keelson-kubernetes.conf': 'br_netfilter\noverlay\n',
    '/etc/sysctl.d/keelson-kubernetes.conf':
      'net.ipv4.ip_forward = 1\nnet.bridge.bridge-nf-call-iptables = 1\nnet.bridge.bridge-nf-call-ip6tables = 1\n',
  }

  for (const unit of [...WORKER_UNITS, ...(isControlNode(plan, server) ? CONTROL_UNITS : [])]) {
    files[`${UNITS}/${unit}`] = await readSystemdFile(`kubernetes/${unit}`)
  }

  // kube-router adds the node's pod subnet to this file later.
  const cniFile = '/etc/cni/net.d/10-kuberouter.conflist'
  if (
    plan.podNetwork === 'kube-router' &&
    (await runOn(server, `[ -s ${cniFile} ] || echo missing`))
  ) {
    files[cniFile] = JSON.stringify(POD_NETWORK)
  }

  for (const script of [
    'etcdctl',
    'issue-layer-kubeconfig',
    'keep-firewall',
    'run-layer',
    'stop-pods',
  ]) {
    const content = await readSystemdFile(`kubernetes/${script}`)
    await writeFiles(server, [{ path: `${CONFIG}/${script}`, content, mode: '755' }])
  }

  await writeFiles(
    server,
    Object.entries(files).map(([path, content]) => ({ path, content, mode: '644' })),
  )
}

/** Every node reaches any working API server through its own loopback address. */
function renderApiProxy({ controlPlane }: PlatformPlan): string {
  const servers = controlPlane.map(
    ({ address, name }) => `  server ${name} ${address}:${CONTROL_PORTS.api}\n`,
  )

  return `global
  maxconn 1000

listen kubernetes
  bind 127.0.0.1:${WORKER_PORTS.apiProxy}
  timeout connect 3s
  timeout client 4h
  timeout server 4h
  option redispatch 1
  timeout check 10s
  # An API server without its etcd member still accepts connections. Clients verify its certificate.
  option httpchk GET /readyz
  default-server check check-ssl verify none rise 1 fall 5 on-marked-down shutdown-sessions
${servers.join('')}`
}
