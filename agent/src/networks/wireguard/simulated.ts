/** The WireGuard driver of simulated nodes, which creates no tunnel. */
import { decodeItem } from '@keelson/shared/node-items'
import type { BatchDriver } from '../../reconcile/index.ts'

/** Reports the item as applied. It has no key, so no real node takes it as a peer. */
export function simulateWireguard(): BatchDriver<'wireguard'> {
  return {
    mode: 'Batch',
    name: 'wireguard',
    kinds: ['wireguard'],
    capabilities: () => ['wireguard'],
    report({ intent, spec }) {
      if (intent === 'Absent') return { phase: 'Absent', message: '', status: {} }

      const { encrypts, mesh } = decodeItem('wireguard', 'spec', spec)
      return { phase: 'Ready', message: '', status: { encrypts, mesh } }
    },
  }
}
