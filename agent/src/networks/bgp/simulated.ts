/** The BGP driver of simulated nodes. It validates like the real one, and opens no sessions. */
import { errorChain } from '@keelson/shared/errors'
import { decodeItem } from '@keelson/shared/node-items'
import type { BatchDriver } from '../../reconcile/index.ts'
import { renderConfig } from './config.ts'

/** Reports all sessions of a valid item as established. */
export function simulateBgp(): BatchDriver<'bgp'> {
  return {
    mode: 'Batch',
    name: 'bgp',
    kinds: ['bgp'],
    capabilities: () => ['bgp'],
    report({ intent, spec }) {
      if (intent === 'Absent') return { phase: 'Absent', message: '', status: {} }

      try {
        renderConfig([decodeItem('bgp', 'spec', spec)], true)
        return { phase: 'Ready', message: '', status: {} }
      } catch (error) {
        return { phase: 'Failed', message: errorChain(error), status: {} }
      }
    },
  }
}
