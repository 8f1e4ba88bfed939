/**
 * Encrypts DRBD and overlay traffic between nodes with WireGuard. DRBD and OVN keep their
 * addresses: routing rules send their ports through a WireGuard interface, and to an unreachable
 * route when the interface or the peer is missing.
 */
export { openWireguard } from './driver.ts'
export { discardWireguardKey } from './keys.ts'
export { INTERFACE as WIREGUARD_INTERFACE } from './routing.ts'
export { simulateWireguard } from './simulated.ts'
