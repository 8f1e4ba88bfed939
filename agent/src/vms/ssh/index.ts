/** Relays connections from the coordinator to the SSH port of this node's VMs. */
export { createSshDialer, sshDialerDepsOf } from './dialer.ts'
export { withPodNetwork } from './pod-dialer.ts'
export { withSshRelay } from './relay.ts'
