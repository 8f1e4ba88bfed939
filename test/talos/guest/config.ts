/** The settings of the Talos guest. They turn off every default that contacts another host. */

/** The guest's address on QEMU's isolated network. */
export const GUEST_ADDRESS = '10.0.2.15'
/** Where the guest finds the test's registry. */
export const REGISTRY = '10.0.2.100:5000'
/** The version of the supplied parts. */
export const GUEST_VERSION = 'v1.11.6'
/** The Kubernetes release of that version. */
export const KUBERNETES_VERSION = 'v1.34.1'
/** An installer that installs nothing. */
export const INSTALLER = 'registry.test/installer:v1.11.7'

/** Until the configuration is loaded, `ip=` replaces DHCP and the public DNS and NTP servers. */
export const KERNEL_ARGUMENTS = [
  'console=ttyS0 printk.devkmsg=on net.ifnames=0 cryptomgr.notests',
  // Talos requires pti=on, which is very slow under emulation. The kernel follows the last option.
  'slab_nomerge pti=on nopti mitigations=off',
  'talos.platform=metal',
  'talos.dashboard.disabled=1 talos.auditd.disabled=1',
  `ip=${GUEST_ADDRESS}::10.0.2.2:255.255.255.0:guest:eth0:off:127.0.0.1::127.0.0.1`,
].join(' ')

/** A patch for `talos init`. */
export const OFFLINE_PATCH = {
  machine: {
    time: { disabled: true },
    network: { hostname: 'guest', nameservers: ['127.0.0.1'] },
    registries: { mirrors: { '*': { endpoints: [`http://${REGISTRY}`], skipFallback: true } } },
    install: { image: INSTALLER },
    kubelet: { image: `registry.test/kubelet:${KUBERNETES_VERSION}`, skipNodeRegistration: true },
  },
  cluster: {
    discovery: { enabled: false },
    etcd: { image: 'registry.test/etcd:debian' },
  },
}
