/** The name of the libvirt engine in VM reports. */

/** The engine that runs VMs on nodes without Kubernetes, as named in reports. */
export const LIBVIRT = 'libvirt'
